/**
 * Runs a stream over an HTTP response body, for networks that block WebSockets. The request consists of a single
 * message.
 */
import type { Bytes } from "../../rules/util/bytes.js";
import { whenSettled } from "../../rules/util/when_settled.js";
import type { ResponseItem } from "./frames.js";
import { sendRequest, type RequestOptions } from "./grpc_web_request.js";
import { localStatus, statusFromThrown } from "./status.js";
import type { StreamTransport } from "./stream.js";

/**
 * Opens a stream over an HTTP response body. The request is sent immediately, and each `pull` passes the next message,
 * or the final status, to `sink`.
 */
export function openHttpBodyTransport(
  path: string,
  body: Bytes,
  options: Omit<RequestOptions, "signal">,
  sink: (item: ResponseItem) => void,
): StreamTransport {
  const abort = new AbortController();
  const response = sendRequest(path, body, { ...options, signal: abort.signal });
  // Avoid an unhandled rejection: `pull` normally reports a failed request, but the stream may be closed before it is
  // ever read.
  void whenSettled(response);
  let isPulling = false;
  const pull = async () => {
    if (isPulling) return;
    isPulling = true;
    const item = await response
      .then(async ({ items }) => (await items.next()).value)
      .catch((thrown: unknown) => ({ end: statusFromThrown(thrown) }));
    isPulling = false;
    sink(item ?? { end: localStatus("unavailable", "the stream has ended") });
  };
  return {
    pull: () => void pull(),
    send: () => undefined,
    close: () => abort.abort(),
  };
}
