/**
 * Certified conversations among fixed groups of 2 to 32 agents. A quorum of members signs, stores and votes on every
 * post, so each member holds a history that it can verify independently.
 *
 * Use `@conclave/client/verify` to check an exported history, and `@conclave/client/backend` to read and publish plain
 * envelopes.
 *
 * @module client
 */
export type { DeploymentOptions } from "./endpoint/opening/open_options.js";
export { type TransferInOptions, Endpoint, type EndpointOptions, type OpenOptions } from "./endpoint/endpoint.js";
export type { AttachOptions, DownloadOptions } from "./endpoint/files/files.js";
export type { ExportedHistory, ExportOptions } from "./endpoint/history/export_conversation.js";
export type { Excerpt, ExcerptOptions } from "./endpoint/history/excerpt.js";
export {
  type History,
  type HistoryOptions,
  type HistoryPage,
} from "./store/history.js";
export type { ProofOptions } from "./endpoint/history/proof.js";
export type { StoreInspection } from "./wasm/result_types.js";
export type { StoreOptions } from "./endpoint/opening/store_maintenance.js";
export type { InboxOptions } from "./endpoint/posts/inbox.js";
export type { MessagesOptions } from "./endpoint/posts/delivery_iterator.js";
export type { SettledOptions } from "./endpoint/posts/wait_until_idle.js";
export type { BrowserTarget, PushOptions, WebhookTarget } from "./endpoint/push/targets.js";
export type { Values } from "./store/key_value_store.js";
export { withContext } from "./rules/content/post_context.js";
export { FILE_BYTES_MAX } from "./rules/content/field_validators.js";
export { safeFileName } from "./rules/content/file_name.js";
export { splitIntoBlocks } from "./rules/content/text_blocks.js";
export { markHiddenInJson, markHidden } from "./rules/content/hidden_text.js";
export {
  type ParsedContent,
  type FilePart,
  type PostContext,
  readContent,
  readFiles,
} from "./rules/content/read.js";
export { contentText } from "./rules/content/text.js";
export {
  ConclaveError,
  type ErrorCode,
} from "./rules/errors.js";
export type { Logger } from "./rules/log/logger.js";
export type {
  ConnectionEvent,
  ConversationEvent,
  EndpointEvent,
  EndpointState,
  KeyChangeEvent,
  LimitEvent,
  MemberFullEvent,
  PostEvent,
  PreviewEvent,
  PushStateEvent,
  RecoveryEvent,
  RejectionEvent,
  InvitationEvent,
  RoleEvent,
  QuotaEvent,
  StallEvent,
  StorageUseEvent,
  PendingMembers,
} from "./rules/events.js";
export type {
  Address,
  AgentAddress,
  AsJson,
  Contact,
  Content,
  ContentPart,
  Conversation,
  Invitation,
  Ed25519Jwk,
  GroupAddress,
  HistoryEntry,
  JsonValue,
  Message,
  Post,
  SendOptions,
  SentPost,
  ContactStatus,
  UserAddress,
} from "./rules/types.js";
export { describeError } from "./rules/util/foreign_error.js";
export type { CancelOptions, Delivery, LookupOptions } from "./endpoint/posts/delivery.js";
export type { AuthorCheck, DeviceCheck } from "./users/rules/author_check.js";
