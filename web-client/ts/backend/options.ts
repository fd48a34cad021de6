/** The options of `Backend`. JavaScript ignores a misspelt one in silence, so each function checks its options against the names here. */
import { ConclaveError, PublishError } from "../rules/errors.js";
import { optionCheck } from "../rules/util/options.js";
import type { QueryOptions } from "./query.js";
import type { SubscribeOptions } from "./subscription.js";
import type { Credential } from "./transport/credential.js";
import type { HttpOptions } from "./transport/http_options.js";

/** How to connect. */
export interface ConnectOptions extends HttpOptions {
  /** The deployment's address, such as `https://conclave.example`. In a page it may be relative, such as `/conclave`. */
  readonly url: string | URL;
  /**
   * A bearer token, or a function that returns one, if the deployment requires authentication. The function is called
   * before the first call, and again when the token is rejected.
   */
  readonly credential?: Credential;
  /** How long one attempt of a call may take, in milliseconds: from 1 to 99,999,999, and 30,000 by default. */
  readonly timeoutMs?: number;
  /** Cancels connecting. Has no effect once the backend is connected. */
  readonly signal?: AbortSignal;
}

/** How to make a call. */
export interface CallOptions {
  /** Stops waiting for the result. The call may still take effect. */
  readonly signal?: AbortSignal;
}

const invalidArgument = (message: string) => new ConclaveError("invalid-argument", message);

/** @internal */
export const checkBackendOptions = {
  connect: optionCheck<ConnectOptions>(
    { url: true, credential: true, credentials: true, headers: true, fetch: true, timeoutMs: true, signal: true },
    invalidArgument,
  ),
  publish: optionCheck<CallOptions>(
    { signal: true },
    (message) => new PublishError("invalid-argument", message, { isRefused: true }),
  ),
  call: optionCheck<CallOptions>({ signal: true }, invalidArgument),
  settle: optionCheck<CallOptions & { after?: bigint }>({ after: true, signal: true }, invalidArgument),
  newest: optionCheck<CallOptions & { metadataOnly?: boolean }>({ metadataOnly: true, signal: true }, invalidArgument),
  query: optionCheck<QueryOptions>({ limit: true, pageSize: true, signal: true }, invalidArgument),
  subscribe: optionCheck<SubscribeOptions>({ onRetry: true, signal: true }, invalidArgument),
};
