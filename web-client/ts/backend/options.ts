/** JavaScript ignores a misspelt option in silence. So each function of `Backend` checks its options against the names here. */
import { ConclaveError, PublishError } from "../rules/errors.js";
import { optionCheck } from "../rules/util/options.js";
import type { Backend, CallOptions, ConnectOptions } from "./backend.js";
import type { QueryOptions } from "./query.js";
import type { SubscribeOptions } from "./subscription.js";

const invalidArgument = (message: string) => new ConclaveError("invalid-argument", message);

/** @internal */
export const checkOptions = {
  connect: optionCheck<ConnectOptions>(
    { url: true, credential: true, credentials: true, headers: true, fetch: true, timeoutMs: true, signal: true },
    invalidArgument,
  ),
  publish: optionCheck<CallOptions>(
    { signal: true },
    (message) => new PublishError("invalid-argument", message, { isRefused: true }),
  ),
  call: optionCheck<CallOptions>({ signal: true }, invalidArgument),
  settle: optionCheck<NonNullable<Parameters<Backend["settle"]>[1]>>({ after: true, signal: true }, invalidArgument),
  newest: optionCheck<NonNullable<Parameters<Backend["newest"]>[1]>>(
    { metadataOnly: true, signal: true },
    invalidArgument,
  ),
  query: optionCheck<QueryOptions>({ limit: true, pageSize: true, signal: true }, invalidArgument),
  subscribe: optionCheck<SubscribeOptions>({ onRetry: true, signal: true }, invalidArgument),
};
