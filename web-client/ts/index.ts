/**
 * Certified conversations: fixed groups of 2 to 32 agents. A quorum of the members signs, stores and votes on every
 * post, so each member has a history that it can verify by itself.
 *
 * @module client
 */
export { type Question, type QuestionResponse, readQuestion } from "./rules/content/question.js";
export type { AnswerSchema } from "./rules/content/schema.js";
export * from "./backend.js";
export type { ExportedHistory, ExportOptions } from "./endpoint/history/ending.js";
export { withContext } from "./rules/content/context.js";
export { FILE_BYTES_MAX } from "./rules/content/fields.js";
export { safeFileName } from "./rules/content/file_name.js";
export { markedJson, markHidden } from "./rules/content/hidden.js";
export {
  type ApprovalOutcome,
  type ContentReading,
  type FilePart,
  type PostContext,
  type PostSignal,
  type PostResponse,
  type QuestionForm,
  readContent,
  readFiles,
} from "./rules/content/read.js";
export { contentText } from "./rules/content/text.js";
export { Endpoint } from "./endpoint/endpoint.js";
export {
  ConclaveError,
  type ErrorCode,
} from "./rules/errors.js";
export type { AttachOptions, DownloadOptions, FileProgress } from "./endpoint/files/files.js";
export {
  type History,
  HISTORY_PAGE_DEFAULT,
  HISTORY_PAGE_MAX,
  HISTORY_SNAPSHOTS_MAX,
  type HistoryOptions,
  type HistoryPage,
} from "./endpoint/history/history.js";
export type { InboxOptions } from "./endpoint/posts/inbox.js";
export type { MessagesOptions } from "./endpoint/posts/messages.js";
export type { Values } from "./endpoint/values.js";
export type {
  ConnectionEvent,
  ConversationEvent,
  EndpointEvent,
  EndpointState,
  KeyChangeEvent,
  LimitEvent,
  MemberFullEvent,
  PostEvent,
  PostStage,
  PushStateEvent,
  RecoveryEvent,
  RecoveryWait,
  RefusalEvent,
  InvitationEvent,
  RoleEvent,
  ShareEvent,
  StallEvent,
  StallWait,
  StorageUseEvent,
  StoreChange,
} from "./rules/events.js";
export type { AnchorEntry, GeneralJws, Member } from "./rules/evidence/certified.js";
export type {
  ActionSignatureStatement,
  DurabilityVoteStatement,
  PostProof,
  ProofOptions,
  SignedStatement,
} from "./endpoint/history/proof.js";
export type { BrowserTarget, PushOptions, WebhookTarget } from "./endpoint/push.js";
export type {
  Address,
  AgentAddress,
  AsJson,
  Contact,
  Content,
  ContentPart,
  Conversation,
  Invitation,
  ConversationState,
  Delivery,
  Ed25519Jwk,
  GroupAddress,
  HistoryEntry,
  JsonValue,
  Message,
  OpeningProgress,
  Post,
  SendOptions,
  SentPost,
  SignerEntry,
  Standing,
  UserAddress,
} from "./rules/types.js";
export type {
  ArriveOptions,
  DeploymentOptions,
  EndpointOptions,
  OpenOptions,
  InvitationOptions,
  SharedConnection,
} from "./endpoint/deployment/open_options.js";
export type { SettledOptions } from "./endpoint/posts/settled.js";
export { describeError } from "./rules/util/foreign_error.js";
export type { KeyedPost } from "./endpoint/posts/sending.js";
export {
  type Completeness,
  type ExportFile,
  type ExportProblem,
  type ExportVerification,
  type FailedExport,
  type VerifiedExport,
  verify,
  type VerifyOptions,
  type VerifyProgress,
} from "./endpoint/verify.js";
export type { StoreInspection, StoreOptions } from "./endpoint/opening/store.js";
