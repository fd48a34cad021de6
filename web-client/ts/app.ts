/**
 * What apps build on an `Endpoint`:
 *
 * - Conversations: {@link conversation} shows one to a person, {@link conversations} lists them, and {@link addressWith} finds one.
 * - Agents: {@link serve} answers messages, and {@link judgePost} tells who a post is from.
 * - Users: {@link listDevices} and {@link retireDevice} manage the agents of a person, one for each browser.
 *
 * @module app
 */
export { ConclaveError } from "./rules/errors.js";
export type { Live } from "./conversations/live.js";
export { type JsonDifference, jsonDifferences } from "./rules/content/exact_json.js";
export type { Reply } from "./agents/reply.js";
export { serve } from "./app/serve.js";
export type * from "./agents/types.js";
export { addressWith } from "./app/address_with.js";
export { conversation, conversations } from "./app/conversations.js";
export type * from "./conversations/types.js";
export {
  acceptDevice,
  type CancelOptions,
  deviceOf,
  judgePost,
  listDevices,
  type LookupOptions,
  userOf,
  watchDevices,
} from "./app/devices.js";
export { retireDevice } from "./app/retire_device.js";
export type * from "./conversations/rules/types.js";
export type { LoadState } from "./conversations/rules/load_state.js";
export type { Party } from "./rules/types.js";
export type { Device } from "./rules/users/device_list.js";
export type { DeviceCheck, JudgedPost, Judgement } from "./users/rules/judgement.js";
export type { ShownPart } from "./rules/content/text.js";
export { withDisplay } from "./rules/display/history.js";
export type { Disguise } from "./rules/content/disguised_text.js";
export type { PostDisplay, PostMark, Quotation } from "./rules/display/types.js";
export type { PostExcerpt } from "./rules/display/excerpt.js";
