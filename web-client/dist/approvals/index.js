export { ConclaveError, FileError, HistoryError, SendError } from "../errors.js";
export { verifyApproval } from "../receipt/index.js";
export { ask } from "./ask.js";
export { approvals } from "./list.js";
export { findApproval, requestApproval, submitApproval } from "./request.js";
