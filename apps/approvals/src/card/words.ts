/** An app must be able to translate the card. So every word that `<ApprovalCard>` writes itself is here, with its English default. */
import { describeError } from "@conclave/client";
import type { Disguise, MarkWords, Party } from "@conclave/client/app";
import { MARK_WORDS } from "@conclave/client/extension";
import type { ApprovalStatus } from "../deciding/rules/received.js";
import { partyText } from "../receipt/names.js";
import { requestWarning } from "../statements/rules/warnings.js";

/** The card's own words. Each {@link approvals!ApprovalStatus ApprovalStatus}, such as `open`, is also a key. */
export interface CardWords extends MarkWords, Readonly<Record<ApprovalStatus, string>> {
  /** The label of the asker's name. */
  readonly asker: string;
  /** The label of the request's time, which is only the asker's word. */
  readonly askedAt: string;
  /** The label of the deadline. */
  readonly deadline: string;
  /** The label of the request's key. */
  readonly reference: string;
  /** The label of the `count` addressees, of whom `need` must approve. */
  readonly team: (need: number, count: number) => string;
  /** The name for an address. Give two addresses two different names. */
  readonly party: (address: Party) => string;
  /** Warns of an asker that is not known. */
  readonly stranger: string;
  /** Warns of one of the request's `disguises`. */
  readonly warning: (disguise: Disguise) => string;
  /** Explains why a button has failed. A `ConclaveError` has a `code` to translate. */
  readonly error: (error: unknown) => string;
  /** Stands in place of a request that is slow to draw, until the person presses `showRequest`. */
  readonly long: string;
  /** The button that draws a `long` request. */
  readonly showRequest: string;
  /** The button beside an editable value. */
  readonly change: string;
  /** The button that discards a change. */
  readonly undo: string;
  /** The label of the value that was asked for. */
  readonly oldValue: string;
  /** The label of the value that replaces it. */
  readonly newValue: string;
  /** For a typed text that is no number, or no JSON. */
  readonly unreadable: string;
  /** For a typed number such as 1.200, whose separator has two meanings. */
  readonly ambiguous: string;
  /** For a typed text that would add a warning to the receipt. */
  readonly misleading: string;
  /** Stands before the schema that a typed value does not fit. */
  readonly notAllowed: string;
  /** The button that approves. */
  readonly approve: string;
  /** The same button after a change. */
  readonly approveEdited: string;
  /** The button that asks for the reason of a rejection. */
  readonly reject: string;
  /** Tells the person that `reject` alone has sent nothing. */
  readonly notSent: string;
  /** The label of the field for that reason. */
  readonly reason: string;
  /** The button that rejects. */
  readonly sendRejection: string;
  /** The button that closes that field without a rejection. */
  readonly back: string;
  /** Tells the person to stay, while the status is `sending`. */
  readonly whileSending: string;
  /** Tells the person that she may leave. */
  readonly whenSent: string;
  /** The label of somebody who has approved. */
  readonly approvedBy: string;
  /** The label of somebody who has rejected. */
  readonly rejectedBy: string;
  /** The label of a decider's or the asker's note. */
  readonly note: string;
  /** The button that saves the receipt. */
  readonly saveReceipt: string;
}

export const CARD_WORDS: CardWords = {
  ...MARK_WORDS,
  open: "Waiting for you",
  sending: "Sending…",
  sent: "Decision sent",
  approved: "Approved",
  edited: "Approved with changes",
  rejected: "Rejected",
  withdrawn: "Withdrawn",
  expired: "Expired",
  disputed: "Two outcomes were signed",
  unknown: "Outcome not known on this device",
  asker: "Request from",
  askedAt: "Asker’s date",
  deadline: "Deadline",
  reference: "Reference",
  team: (need, count) => (count === 1 ? "Approver" : `${need} of ${count} must approve`),
  party: partyText,
  stranger: "You have had no contact with this sender. Anybody can send a request.",
  warning: requestWarning,
  error: (error) => `That did not work: ${describeError(error)}`,
  long: "This request is very long, so it is not shown yet.",
  showRequest: "Show the request",
  change: "Change",
  undo: "Undo",
  oldValue: "Old",
  newValue: "New",
  unreadable: "This cannot be read exactly. Write a number like 1234.5, and keep any brackets and quotation marks.",
  ambiguous: "This can be read in two ways. Write thousands like 1125, and three decimals like 1.1250.",
  misleading: "This text can mislead, for example with hidden or look-alike characters. If you pasted it, type it.",
  notAllowed: "This value is not allowed. It must fit these rules:",
  approve: "Approve",
  approveEdited: "Approve with changes",
  reject: "Reject",
  notSent: "Your rejection is not sent yet.",
  reason: "Reason (optional)",
  sendRejection: "Send rejection",
  back: "Back",
  whileSending: "Keep this page open until your decision is sent.",
  whenSent: "You may leave. The request now waits for its sender, or for the rest of the team.",
  approvedBy: "Approved by",
  rejectedBy: "Rejected by",
  note: "Note",
  saveReceipt: "Save the receipt",
};
