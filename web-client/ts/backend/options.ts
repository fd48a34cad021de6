/**
 * The options for `Backend`. JavaScript silently ignores misspelt options, so each method checks its options against
 * the names listed here.
 */
import { ConclaveError, PublishError } from "../rules/errors.js";
import { createOptionCheck } from "../rules/util/options.js";
import type { QueryOptions } from "./query.js";
import type { SubscribeOptions } from "./subscription.js";
import type { Credential } from "./transport/credential.js";
import type { HttpOptions } from "./transport/http_options.js";

/** Options for `Backend.connect`. */
export interface ConnectOptions extends HttpOptions {
  /**
   * The deployment's URL, such as `https://conclave.example`. In a web page it may be relative, such as `/conclave`.
   */
  readonly url: string | URL;
  /**
   * A bearer token, or a function that returns one, if the deployment requires authentication. The function is called
   * before the first request, and again whenever the token is rejected.
   */
  readonly credential?: Credential;
  /** The timeout for each attempt of a call, in milliseconds, from 1 to 99,999,999. Defaults to 30,000. */
  readonly timeoutMs?: number;
  /** Cancels connecting. Has no effect once the backend is connected. */
  readonly signal?: AbortSignal;
}

/** Options for a single backend call. */
export interface CallOptions {
  /** Stops waiting for the result when aborted. The call may still take effect. */
  readonly signal?: AbortSignal;
}

const invalidArgument = (message: string) => new ConclaveError("invalid-argument", message);

/** @internal */
export const checkBackendOptions = {
  connect: createOptionCheck<ConnectOptions>(
    { url: true, credential: true, credentials: true, headers: true, fetch: true, timeoutMs: true, signal: true },
    invalidArgument,
  ),
  publish: createOptionCheck<CallOptions>(
    { signal: true },
    (message) => new PublishError("invalid-argument", message, { isRejected: true }),
  ),
  call: createOptionCheck<CallOptions>({ signal: true }, invalidArgument),
  settle: createOptionCheck<CallOptions & { after?: bigint }>({ after: true, signal: true }, invalidArgument),
  newest: createOptionCheck<CallOptions & { metadataOnly?: boolean }>(
    { metadataOnly: true, signal: true },
    invalidArgument,
  ),
  query: createOptionCheck<QueryOptions>({ limit: true, pageSize: true, signal: true }, invalidArgument),
  subscribe: createOptionCheck<SubscribeOptions>({ onRetry: true, signal: true }, invalidArgument),
};
