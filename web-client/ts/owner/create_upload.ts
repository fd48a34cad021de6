/**
 * Requests the deployment's permission for a file upload. The request must be signed by the agent, so it is made from
 * the tab that runs the engine. `endpoint/files/files.ts` then uploads the file from the calling tab.
 */
import { callOnce, defineRpc } from "../backend/calls.js";
import { ConclaveError } from "../rules/errors.js";
import { fromHex } from "../rules/util/hex.js";
import type { Connection } from "../backend/transport/connection.js";
import { AttachmentService } from "../backend/transport/protobuf.js";
import { credentialErrorCode } from "../backend/transport/retry.js";
import { formatStatusWithAdvice, statusFromThrown } from "../backend/transport/status.js";

const CREATE_UPLOAD = defineRpc(AttachmentService.method.createUpload, ({ headers }) =>
  Object.fromEntries(headers.map(({ name, value }) => [name, value])),
);

/**
 * The maximum total time that an upload request waits on rate limits. Someone is waiting for the upload, so a longer
 * delay is reported as an error.
 */
const LIMIT_WAIT_MS_MAX = 10_000;

/**
 * Throws `resource-exhausted` if an upload has hit a file storage limit or would wait too long on a rate limit. In a
 * running endpoint, the connection would otherwise wait indefinitely.
 */
function rejectLongRateLimitWait(category: string, delayMs: number, waitedMs: number): void {
  const retry = `retry in ${Math.ceil(delayMs / 1000)} s`;
  const options = { retryable: true };
  if (category === "file_storage")
    throw new ConclaveError("resource-exhausted", `this caller has used up its file storage budget; ${retry}`, options);
  if (category === "file_capacity")
    throw new ConclaveError("resource-exhausted", "the deployment's file storage is full", options);
  if (waitedMs + delayMs > LIMIT_WAIT_MS_MAX)
    throw new ConclaveError("resource-exhausted", `this caller has made too many calls; ${retry}`, options);
}

/**
 * Requests permission to upload a file, and returns the headers to send with the `PUT` request. `digest` is in
 * hexadecimal.
 *
 * @throws {@link ConclaveError}
 */
export async function createUpload(
  connection: Connection,
  digest: string,
  contentLength: number,
  signal: AbortSignal | undefined,
): Promise<Record<string, string>> {
  const request = { contentDigest: fromHex(digest), contentLength: BigInt(contentLength) };
  try {
    const startedMs = performance.now();
    const onLimit = (category: string, delayMs: number) =>
      rejectLongRateLimitWait(category, delayMs, performance.now() - startedMs);
    return await callOnce(connection, CREATE_UPLOAD, request, { signal, onLimit });
  } catch (cause) {
    if (cause instanceof ConclaveError) throw cause;
    const end = statusFromThrown(cause);
    const final = { unimplemented: "unimplemented", "invalid-argument": "too-large" } as const;
    const code =
      credentialErrorCode(end) ??
      (end.isFromServer ? final[end.code as keyof typeof final] : undefined) ??
      "network-unavailable";
    const retryable = code === "network-unavailable" || code === "credential-failed";
    throw new ConclaveError(code, `the upload was not allowed: ${formatStatusWithAdvice(end)}`, { cause, retryable });
  }
}
