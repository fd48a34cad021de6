/**
 * The backend client, which publishes, queries and subscribes to envelopes without needing WebAssembly or a store. It
 * runs in windows, workers and Node.
 *
 * @module backend
 */
export type { CallOptions, ConnectOptions } from "./backend/options.js";
export { Backend } from "./backend/backend.js";
export { Query, type QueryOptions } from "./backend/query.js";
export { type SubscribeOptions, Subscription } from "./backend/subscription.js";
export { topics } from "./backend/topics.js";
export type {
  CommitLogEntry,
  Configuration,
  Ed25519Signature,
  Envelope,
  EnvelopeMeta,
  GroupMessage,
  Identifier,
  IdentifierKind,
  IdentityAction,
  IdentityUpdate,
  KeyPackage,
  Limits,
  MemberIdentifier,
  SealedCommitLogEntry,
  Settlement,
  Signature,
  StoredEnvelope,
  Topic,
  TopicCursor,
  TopicInput,
  Topics,
  WalletSignature,
  WalletVerdict,
  Welcome,
  WelcomePointer,
  WelcomePointerWrapperAlgorithm,
  WelcomeWrapperAlgorithm,
} from "./backend/types.js";
export type { AsyncReader } from "./rules/util/async_reader.js";
export {
  ConclaveError,
  type ErrorCode,
  type ConclaveErrorOptions,
  PublishError,
  type PublishErrorReason,
} from "./rules/errors.js";
export type { Credential } from "./backend/transport/credential.js";
export type { HttpOptions } from "./backend/transport/http_options.js";
export type { Statistics } from "./backend/transport/statistics.js";
