/** Where WebSockets do not get through, this runs a stream over the body of an HTTP response. Its request is one message. */
import type { Bytes } from "../../rules/util/bytes.js";
import { settlementOf } from "../../rules/util/settlement.js";
import type { ResponseItem } from "./frames.js";
import { request, type RequestOptions } from "./response.js";
import { localEnd, unexpectedEnd } from "./status.js";
import type { Carrier } from "./stream.js";

/** Sends the request at once, and reads one arrival for each `pull`. */
export function carryByBody(
  path: string,
  body: Bytes,
  options: Omit<RequestOptions, "signal">,
  sink: (arrival: ResponseItem) => void,
): Carrier {
  const abort = new AbortController();
  const response = request(path, body, { ...options, signal: abort.signal });
  // `pull` reports a failure, but a stream may be closed before it is read.
  void settlementOf(response);
  let isPulling = false;
  const pull = async () => {
    if (isPulling) return;
    isPulling = true;
    const arrival = await response
      .then(async ({ arrivals }) => (await arrivals.next()).value)
      .catch((thrown: unknown) => ({ end: unexpectedEnd(thrown) }));
    isPulling = false;
    sink(arrival ?? { end: localEnd("unavailable", "the stream has ended") });
  };
  return {
    pull: () => void pull(),
    send: () => undefined,
    close: () => abort.abort(),
  };
}
