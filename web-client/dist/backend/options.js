/** The option names of `Backend`'s functions, as `../api/options.ts` has those of `Endpoint`. */
import { BackendError, PublishError } from "../errors.js";
import { optionCheck } from "../util/options.js";
const refuse = (message) => new BackendError("invalid-argument", message);
/** @internal */
export const checkOptions = {
  connect: optionCheck(
    { url: true, credential: true, credentials: true, headers: true, fetch: true, timeoutMs: true, signal: true },
    refuse,
  ),
  publish: optionCheck(
    { signal: true },
    (message) => new PublishError("invalid-argument", message, { isRefused: true }),
  ),
  call: optionCheck({ signal: true }, refuse),
  settle: optionCheck({ after: true, signal: true }, refuse),
  newest: optionCheck({ metadataOnly: true, signal: true }, refuse),
  query: optionCheck({ limit: true, pageSize: true, signal: true }, refuse),
  subscribe: optionCheck({ onRetry: true, signal: true }, refuse),
};
