/**
 * A person should learn of a post while the app is closed. These are the public handlers for a service worker's Web Push events. Start at
 * `handle`.
 *
 * A push carries no content. So the handler first shows a generic notification, the *plain* one. It then opens the endpoint, fetches
 * the new posts, and replaces that notification by one for each post.
 */
import { openExisting } from "../endpoint/open_in.js";
import type { OpenOptions } from "../endpoint/opening/open_options.js";
import { markHidden } from "../rules/content/hidden.js";
import { contentText } from "../rules/content/text.js";
import { ConclaveError } from "../rules/errors.js";
import type { PostEvent } from "../rules/events.js";
import { abortable } from "../rules/util/abort.js";
import { partsOf } from "./parts.js";
import { unseenPosts } from "../notifications/unseen.js";
import { scope } from "../notifications/scope.js";
import { Tray } from "../notifications/tray.js";
import type { AgentAddress, Message, UserAddress } from "../rules/types.js";

/** How long opening may take, and then fetching the posts. Firefox ends a push event after 60 seconds. */
const PHASE_MS = 20_000;

/** How long a silent conversation is given to certify a post. Its other members may have left. */
const UNFINISHED_QUIET_MS = 5_000;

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

/**
 * Adds {@link handlePush}, {@link handleSubscriptionChange} and {@link handleNotificationClick} to the service worker's events. Call it
 * at the top of the script, because a browser sends only the events that had a listener when the script first ran.
 *
 * @example
 * ```ts
 * listenForPush({ url: "/conclave" });
 * ```
 *
 * @param options - the same as for {@link handlePush}.
 */
export function listenForPush(options: OpenOptions | Promise<OpenOptions>, describe?: DescribePost): void {
  scope.addEventListener<PushMessageEvent>("push", (event) => handlePush(event, options, describe));
  scope.addEventListener<PushMessageEvent>("pushsubscriptionchange", (event) =>
    handleSubscriptionChange(event, options),
  );
  scope.addEventListener("notificationclick", handleNotificationClick);
}

/**
 * Handles a push of `Endpoint.enablePush`. Shows a plain notification at once, opens the agent, lets it sign and vote, and replaces that
 * notification by one for each new post of a known agent.
 * It acknowledges nothing. Outside Safari, it shows nothing while a page is visible.
 *
 * Pass the options that the page opens with. No page may be open, so a `credential` function must get its token by itself.
 *
 * - If the login has ended, the plain notification stays, and the post waits until the app is next opened.
 * - The plain notification also stays if a hidden page has already acknowledged the message.
 * - Of many waiting posts, it shows the eight newest. It hides the text of strangers, blocked agents and devices known to be retired or suspended.
 * - The deployment writes the plain notification, so a dishonest one can change its title. A click opens only a page of your own
 *   origin, except in Safari, which shows that notification by itself.
 *
 * @example
 * ```ts
 * self.addEventListener("push", (event) => handlePush(event, { url: "https://conclave.example", name: "alice" }));
 * ```
 *
 * @param options - the options of `Endpoint.open`, without `backend`, or a promise of them.
 * @throws {@link ConclaveError} `not-found`, or the errors of `Endpoint.open`. The plain notification stays.
 */
export function handlePush(
  event: PushMessageEvent,
  options: OpenOptions | Promise<OpenOptions>,
  describe: DescribePost = authorAndText,
): Promise<void> {
  const handled = handle(event, options, describe);
  event.waitUntil(handled);
  return handled;
}

/**
 * Closes a notification of {@link handlePush}, and opens its page. If the app is open, that window gets the focus. For a post, it also goes
 * to the post's page, without a reload if only the fragment differs. It ignores the app's other notifications.
 *
 * It sends texts that begin with `conclave: ` to your pages. Ignore those in your own `message` listener. An endpoint that you open inside
 * a worker of your own does not get them.
 */
export function handleNotificationClick(event: NotificationClickEvent): void {
  event.waitUntil(Tray.follow(event.notification));
}

/**
 * Handles the event `pushsubscriptionchange`: gives the deployment a new subscription when the push service has ended or replaced the
 * old one. Without it, no push arrives until a page opens the agent.
 *
 * @param options - the same as for {@link handlePush}.
 * @throws the errors of `Endpoint.open` and `Endpoint.enablePush`.
 */
export function handleSubscriptionChange(
  event: Pick<PushMessageEvent, "waitUntil">,
  options: OpenOptions | Promise<OpenOptions>,
): Promise<void> {
  const handled = resubscribe(options);
  event.waitUntil(handled);
  return handled;
}

async function resubscribe(options: OpenOptions | Promise<OpenOptions>): Promise<void> {
  const endpoint = await openExisting(await options, AbortSignal.timeout(PHASE_MS));
  try {
    await endpoint?.followSubscription(scope.registration, true);
  } finally {
    await endpoint?.close();
  }
}

async function handle(
  event: PushMessageEvent,
  given: OpenOptions | Promise<OpenOptions>,
  describe: DescribePost,
): Promise<void> {
  // Nothing that can fail comes before the notification: browsers punish a push that shows none.
  const [shown, loaded] = await Promise.allSettled([Tray.open(event), given]);
  if (loaded.status === "rejected") throw loaded.reason;
  if (shown.status === "rejected") throw shown.reason;
  const tray = shown.value;
  const options = loaded.value;
  const endpoint = await openExisting(options, AbortSignal.timeout(PHASE_MS));
  if (endpoint === undefined) {
    await tray.unsubscribe();
    throw new ConclaveError("not-found", "this browser has no such agent any more, so its subscription has been ended");
  }
  try {
    const signal = AbortSignal.timeout(PHASE_MS);
    const fetchAndShow = async (quiet: { quietMs?: number }): Promise<void> => {
      await endpoint.settled({ ...quiet, signal }).catch((thrown: unknown) => {
        if (!signal.aborted) throw thrown;
      });
      await unseenPosts(partsOf(endpoint), (unseen) => tray.update(unseen, describe));
    };
    await fetchAndShow({});
    if (endpoint.state.connection.isRetired) {
      await tray.unsubscribe();
      throw new ConclaveError("not-found", "this device is retired, so its subscription has been ended");
    }
    if (endpoint.state.posts.length > 0) await fetchAndShow({ quietMs: UNFINISHED_QUIET_MS });
    await tray.tidy();
    // The push may have been for the user who was logged in before. After a failure, the next push tries again.
    await abortable(endpoint.followSubscription(scope.registration, true), signal).catch(
      endpoint.log.onFailure("renewing the push subscription"),
    );
  } finally {
    await endpoint.close();
  }
}

/** The default words of a notification: its author's name, and its text. */
function authorAndText(post: PostEvent | Message, from: AgentAddress | UserAddress): PostDescription {
  return { title: markHidden(from.slice(from.indexOf(":") + 1)), body: contentText(post.content) };
}
