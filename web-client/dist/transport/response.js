/** Sends gRPC-Web requests on a WebSocket or with `fetch`, and reads their responses. */
import { abortable } from "../util/abort.js";
import { describeError } from "../util/foreign_error.js";
import { fieldsOf } from "./credential.js";
import { FrameReader, ROUTER_INSTANCE } from "./frames.js";
import { CallFailure, localEnd, endOfHead } from "./status.js";
/** The header that restricts a publish to one Router instance. */
const EXPECTED_ROUTER_INSTANCE = "conclave-expected-router-instance";
/**
 * Sends one framed message.
 *
 * @throws {@link CallFailure} when no response begins; the outcome of the call is then unknown.
 */
export async function request(path, body, options) {
  const { http, socket, onTime, timeoutMs, expectedRouterInstance, signal } = options;
  const fields = fieldsOf(options);
  if (timeoutMs !== undefined) fields["grpc-timeout"] = `${Math.ceil(timeoutMs)}m`;
  if (expectedRouterInstance !== undefined) fields[EXPECTED_ROUTER_INSTANCE] = expectedRouterInstance;
  const lost = (cause) => {
    const reason = describeError(cause, [options.token, options.proof, ...http.secrets]);
    return localEnd("unavailable", `the deployment can not be reached: ${reason}`, cause);
  };
  try {
    const answer = socket && (await abortable(socket.call(path, fields, body), signal));
    // The caller's own `fetch` may ignore the signal.
    const response = answer ?? (await abortable(http.send(path, fields, body, signal), signal));
    const now = Number(response.headers.get("conclave-now"));
    if (now > 0) onTime?.(now);
    return { routerInstance: response.headers.get(ROUTER_INSTANCE) ?? undefined, arrivals: read(response, lost) };
  } catch (cause) {
    throw new CallFailure(lost(cause));
  }
}
async function* read(response, lost) {
  const end = endOfHead(response);
  const frames = new FrameReader();
  try {
    const body = response.body?.getReader();
    for (let piece = await body?.read(); piece?.done === false; piece = await body?.read()) {
      if (end !== undefined) continue;
      for (const arrival of frames.push(piece.value)) {
        if ("message" in arrival) yield arrival;
      }
    }
  } catch (cause) {
    const known = end ?? frames.finish();
    yield { end: known.isFromServer ? known : lost(cause) };
    return;
  }
  yield { end: end ?? frames.finish() };
}
