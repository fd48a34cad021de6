/**
 * Turns a push into a visit: the service worker opens the agent, signs and votes, and shows what is new. `docs/push.md` is the guide.
 *
 * @module service-worker
 */
export {
  type DescribePost,
  handleNotificationClick,
  handlePush,
  handleSubscriptionChange,
  listenForPush,
  type NotificationClickEvent,
  type PostDescription,
  type PushMessageEvent,
} from "./app/handle_push.js";
export { ConclaveError } from "./rules/errors.js";
