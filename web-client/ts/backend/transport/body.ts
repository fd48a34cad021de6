/**
 * Runs a stream over an HTTP response body, for networks that block WebSockets. The request consists of a single
 * message.
 */
import type { Bytes } from "../../rules/util/bytes.js";
import { settlementOf } from "../../rules/util/settlement.js";
import type { ResponseItem } from "./frames.js";
import { request, type RequestOptions } from "./response.js";
import { localEnd, unexpectedEnd } from "./status.js";
import type { Carrier } from "./stream.js";

/**
 * Opens a stream over an HTTP response body. The request is sent immediately, and each `pull` passes the next message,
 * or the final status, to `sink`.
 */
export function carryByBody(
  path: string,
  body: Bytes,
  options: Omit<RequestOptions, "signal">,
  sink: (arrival: ResponseItem) => void,
): Carrier {
  const abort = new AbortController();
  const response = request(path, body, { ...options, signal: abort.signal });
  // Avoid an unhandled rejection: `pull` normally reports a failed request, but the stream may be closed before it is
  // ever read.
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
