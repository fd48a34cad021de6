/**
 * Certified conversations: fixed groups of 2 to 32 agents. A quorum of the members signs, stores and votes on every
 * post, so each member has a history that it can verify by itself.
 *
 * @module client
 */
export { type Question, type QuestionResponse, readQuestion } from "./api/ask/question.js";
export type { AnswerSchema } from "./api/ask/schema.js";
export * from "./backend/index.js";
export type { ExportedHistory, ExportOptions } from "./api/ending.js";
export { withContext } from "./content/context.js";
export { safeFileName } from "./content/file_name.js";
export { markedJson, markHidden } from "./content/hidden.js";
export { FILE_BYTES_MAX, readContent, readFiles } from "./content/read.js";
export type {
  ApprovalOutcome,
  ContentReading,
  FilePart,
  PostContext,
  PostNote,
  PostResponse,
  QuestionForm,
} from "./content/read.js";
export { contentText } from "./content/text.js";
export { Endpoint } from "./endpoint.js";
export {
  AcknowledgeError,
  FileError,
  HistoryError,
  ListenError,
  MoveError,
  OpenError,
  PushError,
  SendError,
  StoreError,
  VerifyError,
} from "./errors.js";
export type {
  AcknowledgeErrorCode,
  ErrorCode,
  FileErrorCode,
  HistoryErrorCode,
  ListenErrorCode,
  MoveErrorCode,
  OpenErrorCode,
  PushErrorCode,
  SendErrorCode,
  StoreErrorCode,
  VerifyErrorCode,
} from "./errors.js";
export type { AttachOptions, DownloadOptions, FileProgress } from "./files/files.js";
export { HISTORY_PAGE_DEFAULT, HISTORY_PAGE_MAX, HISTORY_SNAPSHOTS_MAX } from "./api/history.js";
export type { History, HistoryOptions, HistoryPage } from "./api/history.js";
export type { InboxOptions } from "./api/inbox.js";
export type { MessagesOptions } from "./api/messages.js";
export type { Notes, StoreChange } from "./api/notes.js";
export type { GeneralJws } from "./api/certified.js";
export type {
  ActionSignatureStatement,
  DurabilityVoteStatement,
  PostProof,
  ProofOptions,
  SignedStatement,
} from "./api/proof.js";
export type { BrowserTarget, PushOptions, WebhookTarget } from "./api/push.js";
export type { Contact, ConversationRequest, RequestOptions, Standing } from "./api/requests.js";
export type { SettledOptions } from "./api/settled.js";
export { describeError } from "./util/foreign_error.js";
export type { KeyedPost } from "./api/sending.js";
export { verify } from "./verify.js";
export type {
  AnchorEntry,
  Completeness,
  ExportFile,
  ExportProblem,
  ExportVerification,
  FailedExport,
  Member,
  VerifiedExport,
  VerifyOptions,
  VerifyProgress,
} from "./verify.js";
export type { StoreInspection, StoreOptions } from "./api/store.js";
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
  RequestEvent,
  RoleEvent,
  ShareEvent,
  StallEvent,
  StallWait,
  StorageUseEvent,
} from "./events.js";
export type {
  Address,
  AgentAddress,
  ArriveOptions,
  AsJson,
  Content,
  ContentPart,
  Conversation,
  ConversationState,
  Delivery,
  DeploymentOptions,
  Ed25519Jwk,
  EndpointOptions,
  GroupAddress,
  HistoryEntry,
  JsonValue,
  Message,
  OpeningProgress,
  OpenOptions,
  Post,
  SendOptions,
  SentPost,
  SharedConnection,
  SignerEntry,
  UserAddress,
} from "./types.js";
