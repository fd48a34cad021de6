/**
 * Manages the system's notification tray while one push is being handled, and contains all the workarounds for browser
 * differences. Start reading at `Tray.open`.
 *
 * Browsers require a notification for every push, so a generic placeholder, the *plain* notification, is shown
 * immediately. It is closed once the posts have notifications of their own.
 */
import { NAVIGATE_PREFIX, NOTIFICATION_TAG as TAG } from "../rules/push_subscription.js";
import { toConversationAddresses } from "../conversations/rules/address.js";
import { looksLikeDevice } from "../rules/addresses.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import type { DescribePost, PostDescription, PushMessageEvent } from "./types.js";
import { findWindowWithApp, scope, listWindows } from "./service_worker_scope.js";
import type { UnseenPosts } from "./unseen_posts.js";

/**
 * The maximum length of a notification's body. Notifications display less than this anyway, and browsers limit their
 * size.
 */
const BODY_LENGTH_MAX = 500;

/**
 * How long to wait for a window to confirm that it is running the app, after a push and after a click. Firefox only
 * allows a window to be focused for one second after a click.
 */
const RESPONSE_TIMEOUT_MS = { push: 2_000, click: 600 };

const isPostNotification = ({ tag }: Notification): boolean => tag.startsWith(`${TAG} `);

/**
 * Serialises calls to the notification API, because two pushes can overlap. If notifications are listed while one is
 * being shown, Chromium loses track of it, so it stays on screen and can never be closed.
 */
const apiQueue = /* @__PURE__ */ new KeyedQueue<ServiceWorkerRegistration>();

const runSerialized = <T>(call: (registration: ServiceWorkerRegistration) => Promise<T>): Promise<T> =>
  apiQueue.run(scope.registration, () => call(scope.registration));

const listNotifications = (): Promise<Notification[]> =>
  runSerialized((registration) => registration.getNotifications());

/** The plain (placeholder) notification, as declared in the push payload. */
interface PlaceholderNotification {
  readonly title: string;
  readonly navigate: string;
}

export class Tray {
  readonly #placeholder: PlaceholderNotification;
  /**
   * The state of the plain (placeholder) notification:
   *
   * - `hidden`: the app is visible, so no notifications are shown at all;
   * - `plain`: the initial state otherwise;
   * - `wanted`: the placeholder must stay, because it represents something that has no notification of its own;
   * - `replaced`: a post's notification has been shown in its place.
   */
  #state: "hidden" | "plain" | "wanted" | "replaced";

  private constructor(plain: PlaceholderNotification, isHidden: boolean) {
    this.#placeholder = plain;
    this.#state = isHidden ? "hidden" : "plain";
  }

  /**
   * Creates the tray for a push and shows the plain (placeholder) notification, unless the browser shows one itself or
   * the app is visible. It is the only notification that makes a sound.
   */
  static async open(event: PushMessageEvent): Promise<Tray> {
    // Expected: `getSubscription` rejects with an AbortError from the push service. No failure may prevent the
    // notification from being shown.
    const subscription = await scope.registration.pushManager?.getSubscription().catch(() => null);
    // Safari revokes a subscription after three pushes that show no notification, even if a page is visible.
    const isSafari =
      Boolean(event.notification) || /^https:\/\/[^/]*\.push\.apple\.com\//.test(subscription?.endpoint ?? "");
    const visible = isSafari
      ? []
      : (await listWindows()).filter(({ visibilityState }) => visibilityState === "visible");
    const isHidden = (await findWindowWithApp(visible, RESPONSE_TIMEOUT_MS.push)) !== undefined;
    const plain = parsePlaceholder(event);
    const tray = new Tray(plain, isHidden);
    if (!isHidden && !event.notification) await tray.#show(plain.title, plain.navigate, { tag: TAG, renotify: true });
    return tray;
  }

  /**
   * Handles a click on a notification by focusing the app's window and navigating it to the post's page, or by opening
   * a new window.
   */
  static async handleClick(notification: Notification): Promise<void> {
    if (notification.tag !== TAG && !isPostNotification(notification)) return;
    notification.close();
    const { navigate } = notification.data as PlaceholderNotification;
    const all = await listWindows();
    // A frozen page cannot respond, so fall back to a window that is already at the target URL, which must be the app.
    const open =
      (await findWindowWithApp(all, RESPONSE_TIMEOUT_MS.click)) ??
      all.find(({ url }) => url.split("#")[0] === navigate.split("#")[0]);
    if (isPostNotification(notification) && open?.url !== navigate) open?.postMessage(NAVIGATE_PREFIX + navigate, []);
    await (open?.focus() ?? scope.clients.openWindow(navigate));
  }

  /**
   * Replaces the plain (placeholder) notification with one notification per post. The placeholder stays if something
   * new has arrived but no post could be shown.
   */
  async update({ posts, hasOthers }: UnseenPosts, describe: DescribePost, own: AgentAddress): Promise<void> {
    if (this.#state === "hidden") return;
    let shown = 0;
    for (const [post, from] of posts) {
      const described = tryDescribePost(() => describe(post, from));
      if (described === undefined) continue;
      const {
        title,
        body,
        navigate = conversationLink(linkedAddress(post.address, own), this.#placeholder.navigate),
      } = described;
      const data = { address: post.address };
      await this.#show(title, navigate, { tag: `${TAG} ${post.hash}`, body, silent: true, data });
      shown += 1;
    }
    if (shown > 0) {
      this.#state = "replaced";
      await this.closeRedundantPlaceholder();
    } else if ((hasOthers || posts.size > 0) && this.#state === "plain") this.#state = "wanted";
  }

  /**
   * Closes the plain (placeholder) notification if a post's notification is showing. This covers a push for a post that
   * was already shown while handling the previous push.
   */
  async closeRedundantPlaceholder(): Promise<void> {
    if (this.#state === "hidden" || this.#state === "wanted") return;
    const showing = await listNotifications();
    if (showing.some(isPostNotification)) showing.find(({ tag }) => tag === TAG)?.close();
  }

  /** Cancels the browser's push subscription. The backend drops the recipient the next time it tries to push to it. */
  async unsubscribe(): Promise<void> {
    await (await scope.registration.pushManager?.getSubscription())?.unsubscribe();
  }

  #show(title: string, navigate: string, options: NotificationOptions & { renotify?: boolean }): Promise<void> {
    // Always pass `navigate`: Safari opens it automatically, and refuses to replace its own notification with one that
    // lacks it.
    const details = { ...options, navigate, data: { navigate, ...(options.data as object) } };
    return runSerialized((registration) => registration.showNotification(title, details));
  }
}

const isOwnPage = (url: string): boolean => url.startsWith(`${new URL(scope.registration.scope).origin}/`);

/**
 * Returns the conversation address to put in a notification's link. For a device, the address includes the device
 * itself, because links can be forwarded: a view on an outsider's device then rejects the address instead of starting a
 * conversation of its own.
 */
const linkedAddress = (conversation: Address, own: AgentAddress): Address =>
  looksLikeDevice(own) ? toConversationAddresses(conversation, own).sharedAddress : conversation;

/**
 * Returns a link to a conversation on `page`. The address goes in the fragment, so that it stays out of server logs and
 * does not reload an open page. If `page` already has a fragment, it is returned unchanged.
 */
const conversationLink = (conversation: Address, page: string): string =>
  page.includes("#") ? page : `${page}#conversation=${encodeURIComponent(conversation)}`;

/**
 * Calls the app's `describe` function and validates the result. On failure, reports the error and returns `undefined`:
 * members control the content of their posts, and a post that the function cannot handle must not suppress all later
 * ones.
 */
function tryDescribePost(
  describe: () => PostDescription,
): (PostDescription & { navigate: string | undefined }) | undefined {
  try {
    const { title, body, navigate: given } = describe();
    const navigate = given === undefined ? given : new URL(given, scope.registration.scope).href;
    if (navigate !== undefined && !isOwnPage(navigate))
      throw new TypeError("a notification's `navigate` URL must be on the service worker's origin");
    return { title, body: body.slice(0, BODY_LENGTH_MAX), navigate };
  } catch (thrown) {
    reportError(thrown);
    return undefined;
  }
}

/** Parses the placeholder out of the push's payload, with defaults for anything that is missing or invalid. */
function parsePlaceholder({ notification, data }: PushMessageEvent): PlaceholderNotification {
  let declared: Partial<Record<keyof PlaceholderNotification, unknown>> | undefined;
  try {
    declared = notification ?? JSON.parse(data?.text() ?? "").notification;
  } catch {
    // Expected: `JSON.parse` throws a SyntaxError, because a push sent from the browser's developer tools can contain
    // arbitrary text. The defaults below then apply.
  }
  const { title, navigate } = declared ?? {};
  return {
    title: typeof title === "string" ? title : "New message",
    // The deployment controls the payload, and must not be able to attach a link to another site to a friend's message.
    navigate: typeof navigate === "string" && isOwnPage(navigate) ? navigate : scope.registration.scope,
  };
}
