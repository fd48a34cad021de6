/**
 * An upload needs the deployment's permission, and the request for it must be signed by the agent. Only the tab that runs the engine can
 * sign, so this asks from there. `files/files.ts` then sends the file from the calling tab.
 */
import { callOnce } from "../backend/calls.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Connection } from "../transport/connection.js";
import { credentialCodeOf } from "../transport/retry.js";
import { explain, unexpectedEnd } from "../transport/status.js";

const CREATE_UPLOAD = {
  path: "/xmtp.backend.v1.AttachmentService/CreateUpload",
  request: { fields: { contentDigest: [1, "bytes"], contentLength: [2, "safe"] } },
  response: { fields: { headers: [3, { fields: { name: [1, "string"], value: [2, "string"] } }, "repeated"] } },
} as const;

/** Somebody waits for the upload, so waiting longer for limits, in all, is an error. */
const LIMIT_WAIT_MS_MAX = 10_000;

/** Ends the connection's wait for a limit, which has no other end in a running endpoint. */
function refuseLongWait(category: string, delayMs: number, waitedMs: number): void {
  const retry = `retry in ${Math.ceil(delayMs / 1000)} s`;
  const options = { retryable: true };
  if (category === "file_storage")
    throw new ConclaveError("resource-exhausted", `this caller has used up its budget for files; ${retry}`, options);
  if (category === "file_capacity")
    throw new ConclaveError("resource-exhausted", "the deployment has no room for more files", options);
  if (waitedMs + delayMs > LIMIT_WAIT_MS_MAX)
    throw new ConclaveError("resource-exhausted", `this caller has made too many calls; ${retry}`, options);
}

/**
 * Returns the headers of the `PUT`. `digest` is in hexadecimal.
 *
 * @throws {@link ConclaveError}
 */
export async function createUpload(
  connection: Connection,
  digest: string,
  contentLength: number,
  signal: AbortSignal | undefined,
): Promise<Record<string, string>> {
  const contentDigest = Uint8Array.from(digest.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  try {
    const beganMs = performance.now();
    const onLimit = (category: string, delayMs: number) =>
      refuseLongWait(category, delayMs, performance.now() - beganMs);
    const answer = await callOnce(connection, CREATE_UPLOAD, { contentDigest, contentLength }, { signal, onLimit });
    const { headers } = answer as { headers: { name: string; value: string }[] };
    return Object.fromEntries(headers.map(({ name, value }) => [name, value]));
  } catch (cause) {
    if (cause instanceof ConclaveError) throw cause;
    const end = unexpectedEnd(cause);
    const final = { unimplemented: "unimplemented", "invalid-argument": "too-large" } as const;
    const code =
      credentialCodeOf(end) ??
      (end.isFromServer ? final[end.code as keyof typeof final] : undefined) ??
      "network-unavailable";
    const retryable = code === "network-unavailable" || code === "credential-failed";
    throw new ConclaveError(code, `the upload was not allowed: ${explain(end)}`, { cause, retryable });
  }
}
