/**
 * Turns a push into a visit: the service worker opens the agent, signs and votes, and shows what is new. `docs/push.md` is the guide.
 *
 * @module service-worker
 */
export type { DescribePost, NotificationClickEvent, PostDescription, PushMessageEvent } from "./notifications/types.js";
export { handleNotificationClick, handlePush, handleSubscriptionChange, listenForPush } from "./app/handle_push.js";
export { ConclaveError } from "./rules/errors.js";
