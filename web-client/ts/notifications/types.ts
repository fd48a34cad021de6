/**
 * The public types of `@conclave/client/service-worker`. The event types are declared here because TypeScript's library
 * for workers cannot be combined with its DOM library.
 */
import type { PostEvent } from "../rules/events.js";
import type { AgentAddress, Message, UserAddress } from "../rules/types.js";

/** The subset of a service worker's `PushEvent` that `handlePush` uses. */
export interface PushMessageEvent {
  /** The push message's payload. */
  readonly data: {
    /** Returns the payload as text. */
    text(): string;
  } | null;
  /** The notification that Safari shows automatically for this push. */
  readonly notification?: Notification | null;
  /** Keeps the service worker running until `promise` settles. */
  waitUntil(promise: Promise<unknown>): void;
}

/** The subset of a service worker's `NotificationEvent` that `handleNotificationClick` uses. */
export interface NotificationClickEvent {
  /** The notification that was clicked. */
  readonly notification: Notification;
  /** Keeps the service worker running until `promise` settles. */
  waitUntil(promise: Promise<unknown>): void;
}

/** The content and link target of a post's notification. */
export interface PostDescription {
  /** The notification's first line, such as the author's name. */
  readonly title: string;
  /** The text below the title, truncated to 500 characters. */
  readonly body: string;
  /**
   * The page to open when the notification is clicked. It must be in the service worker's origin, and may be relative
   * to the worker's scope. Defaults to the `navigate` option of `enablePush`, with the fragment `#conversation=ADDRESS`
   * added unless it already has a fragment.
   */
  readonly navigate?: string | URL | undefined;
}

/**
 * A function that describes the notification for a post. A `PostEvent` has been signed by its author but is not yet
 * certified. `from` is the user whose device wrote the post, or the authoring agent if it has no user. If the function
 * throws or returns a page on another origin, the error is reported as uncaught and the post gets no notification of
 * its own.
 */
export type DescribePost = (post: PostEvent | Message, from: AgentAddress | UserAddress) => PostDescription;
