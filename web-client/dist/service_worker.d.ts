import type { PostEvent } from "./events.js";
import type { AgentAddress, Message, OpenOptions, UserAddress } from "./types.js";
export { ConclaveError, OpenError, PushError, type PushErrorCode, StoreError } from "./errors.js";
/** The part of a service worker's `PushEvent` that {@link handlePush} uses. */
export interface PushMessageEvent {
  /** The payload. */
  readonly data: {
    /** The payload as text. */
    text(): string;
  } | null;
  /** The notification that Safari shows by itself. */
  readonly notification?: Notification | null;
  /** Keeps the service worker running. */
  waitUntil(promise: Promise<unknown>): void;
}
/** The part of a service worker's `NotificationEvent` that {@link handleNotificationClick} uses. */
export interface NotificationClickEvent {
  /** The notification that was clicked. */
  readonly notification: Notification;
  /** Keeps the service worker running. */
  waitUntil(promise: Promise<unknown>): void;
}
/**
 * Words the notification for a post. A `PostEvent` is signed by its author, but not certified yet. If it throws, the error is
 * reported as uncaught, and that post gets no notification of its own. `from` is the author's user, or else the author.
 */
export type DescribePost = (
  post: PostEvent | Message,
  from: AgentAddress | UserAddress,
) => {
  readonly title: string;
  readonly body: string;
};
/**
 * Handles a push of `Endpoint.enablePush`. Shows a plain notification at once, opens the agent, lets it sign and vote, and replaces that
 * notification by one for each new post of a known agent. It acknowledges nothing. Outside Safari, it shows nothing while a page is visible.
 *
 * Pass the options that the page opens with. No page may be open, so a `credential` function must get its token by itself.
 *
 * @example
 * ```ts
 * self.addEventListener("push", (event) => handlePush(event, { url: "https://conclave.example", name: "alice" }));
 * ```
 *
 * @param options - the options of `Endpoint.open`, without `backend`, or a promise of them.
 * @throws {@link PushError} `no-agent`, or the errors of `Endpoint.open`. The plain notification stays.
 */
export declare function handlePush(
  event: PushMessageEvent,
  options: OpenOptions | Promise<OpenOptions>,
  describe?: DescribePost,
): Promise<void>;
/** Closes a notification of {@link handlePush}, and focuses or opens its page. It ignores the app's other notifications. */
export declare function handleNotificationClick(event: NotificationClickEvent): void;
