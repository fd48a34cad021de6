/**
 * Certified conversations: fixed groups of 2 to 32 agents. A quorum of the members signs, stores and votes on every
 * post, so each member has a history that it can verify by itself.
 *
 * @module client
 */
export { readQuestion } from "./api/ask/question.js";
export * from "./backend/index.js";
export { withContext } from "./content/context.js";
export { safeFileName } from "./content/file_name.js";
export { markedJson, markHidden } from "./content/hidden.js";
export { FILE_BYTES_MAX, readContent, readFiles } from "./content/read.js";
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
export { HISTORY_PAGE_DEFAULT, HISTORY_PAGE_MAX, HISTORY_SNAPSHOTS_MAX } from "./api/history.js";
export { describeError } from "./util/foreign_error.js";
export { verify } from "./verify.js";
