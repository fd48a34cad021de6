/**
 * Handles pushes in a service worker: opens the agent, signs and votes on pending posts, and shows notifications for
 * new ones. See `docs/push.md` for the guide.
 *
 * @module service-worker
 */
export type { DescribePost, NotificationClickEvent, PostDescription, PushMessageEvent } from "./notifications/types.js";
export { handleNotificationClick, handlePush, handleSubscriptionChange, listenForPush } from "./app/handle_push.js";
export { ConclaveError } from "./rules/errors.js";
