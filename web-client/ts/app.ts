/**
 * High-level functions for building apps on an `Endpoint`:
 *
 * - Conversations: {@link conversation} returns a live view of a conversation, {@link conversations} lists them all,
 *   and {@link addressWith} finds the address for a set of members.
 * - Agents: {@link serve} replies to messages, and {@link checkAuthor} determines who a post is from.
 * - Approvals: {@link readProposal}, {@link readChoice} and {@link parseOutcome} read the posts of an order.
 * - Users: {@link listDevices} and {@link retireDevice} manage a user's devices, one for each browser, and
 *   {@link signOut} signs the user out of every tab.
 *
 * @module app
 */
export { ConclaveError } from "./rules/errors.js";
export type { Live } from "./views/live_value.js";
export { type JsonDifference, jsonDifferences } from "./rules/content/json_differences.js";
export type { Reply } from "./agents/reply.js";
export { isOrderPending, type OrderPage, type OrderStatus, type OrderSummary } from "./agents/rules/order.js";
export {
  type OrderOutcome,
  parseOutcome,
  parseProposal,
  type Proposal,
  PROPOSAL_LIMITS,
  type ProposalChoice,
  readChoice,
  readProposal,
} from "./agents/rules/order_posts.js";
export { serve } from "./app/serve.js";
export { readMarks } from "./agents/read_marks.js";
export type * from "./agents/types.js";
export { addressWith } from "./app/address_with.js";
export { archiveExport, type ExportArchive } from "./app/archive_export.js";
export { parseAgentName } from "./conversations/rules/address.js";
export { conversation, conversations } from "./app/conversations.js";
export type * from "./views/types.js";
export {
  acceptDevice,
  deviceOf,
  checkAuthor,
  listDevices,
  userOf,
  watchDevices,
} from "./app/devices.js";
export { retireDevice } from "./app/retire_device.js";
export { signOut, type SignOutOptions } from "./app/signing_out.js";
export type * from "./conversations/rules/types.js";
export type { LoadState } from "./conversations/rules/load_state.js";
export type { Party } from "./rules/types.js";
export type { Device } from "./rules/users/device_list.js";
export type { CancelOptions, LookupOptions } from "./endpoint/posts/delivery.js";
export type { DeviceCheck, AuthoredPost, AuthorCheck } from "./users/rules/author_check.js";
export type { DisplayPart } from "./rules/content/text.js";
export { withDisplay } from "./rules/display/history_display.js";
export type { SpoofingKind } from "./rules/content/spoofed_text.js";
export type { PostDisplay, PostMark, Quotation } from "./rules/display/types.js";
export type { PostExcerpt } from "./rules/display/excerpt.js";
