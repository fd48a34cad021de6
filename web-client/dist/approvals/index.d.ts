/**
 * Approvals and other questions. An agent calls {@link requestApproval}, and a person's app shows {@link approvals}. `docs/approvals.md` is the guide.
 *
 * @module approvals
 */
export type { ApprovalOutcome } from "../content/read.js";
export { ConclaveError, FileError, HistoryError, SendError } from "../errors.js";
export { type VerifiedApproval, verifyApproval } from "../receipt/index.js";
export type { Live } from "../threads/live.js";
export type { Approval, ApprovalFile } from "./approval.js";
export { ask, type AskOptions, type AskOutcome } from "./ask.js";
export type { Verdict } from "./format.js";
export { approvals, type Approvals, type ApprovalsOptions } from "./list.js";
export { type ApprovalOptions, findApproval, requestApproval, submitApproval } from "./request.js";
export type { ApprovalState, ApprovalStatus } from "./requests.js";
export type { ApprovalResult } from "./result.js";
