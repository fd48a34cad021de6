/** The public types of `@conclave/client/service-worker`. TypeScript has the events' own types in a library that excludes a page's. */
import type { PostEvent } from "../rules/events.js";
import type { AgentAddress, Message, UserAddress } from "../rules/types.js";

/** The part of a service worker's `PushEvent` that `handlePush` uses. */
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

/** The part of a service worker's `NotificationEvent` that `handleNotificationClick` uses. */
export interface NotificationClickEvent {
  /** The notification that was clicked. */
  readonly notification: Notification;
  /** Keeps the service worker running. */
  waitUntil(promise: Promise<unknown>): void;
}

/** What the notification for a post shows, and where it leads. */
export interface PostDescription {
  /** The first line, such as the author's name. */
  readonly title: string;
  /** The text below it. At most 500 characters are shown. */
  readonly body: string;
  /**
   * The page that a click opens, in the service worker's origin. It may be relative to its scope. The default is the `navigate` of
   * `enablePush`, with the fragment `#conversation=ADDRESS` unless it has another.
   */
  readonly navigate?: string | URL | undefined;
}

/**
 * Describes the notification for a post. A `PostEvent` is signed by its author, but not certified yet. `from` is the author's user, or an
 * agent without one. If the function throws or names a page of another origin, the error is reported as uncaught, and that post gets no
 * notification of its own.
 */
export type DescribePost = (post: PostEvent | Message, from: AgentAddress | UserAddress) => PostDescription;
