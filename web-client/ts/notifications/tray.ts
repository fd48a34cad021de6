/**
 * Each browser has its own rules for notifications. This class manages the system's tray during one push, and has all the workarounds.
 * Start at `Tray.open`.
 *
 * Browsers require a notification for each push. So a generic placeholder, the *plain* notification, is shown at once, and is closed
 * when the posts have their own.
 */
import { GO_TO } from "../rules/push.js";
import { addressesOf } from "../conversations/rules/address.js";
import { looksLikeDevice } from "../rules/addresses.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import type { DescribePost, PostDescription, PushMessageEvent } from "./types.js";
import { firstWithApp, scope, windows } from "./scope.js";
import type { Unseen } from "./unseen.js";

/** The tag of the plain notification, and the start of every post's tag. */
const TAG = "conclave";

/** A notification shows less, and browsers limit its size. */
const BODY_LENGTH_MAX = 500;

/** How long a page gets to say that it is the app. Firefox lets a click focus a window for only a second. */
const ANSWER_MS = { push: 2_000, click: 600 };

const isOfPost = ({ tag }: Notification): boolean => tag.startsWith(`${TAG} `);

/**
 * Chromium forgets a notification that is listed while it is being shown: it stays on the screen, and can never be closed. Two
 * pushes can overlap, so their calls take turns.
 */
const turns = /* @__PURE__ */ new KeyedQueue<ServiceWorkerRegistration>();

const inTurn = <T>(call: (registration: ServiceWorkerRegistration) => Promise<T>): Promise<T> =>
  turns.run(scope.registration, () => call(scope.registration));

const listShowing = (): Promise<Notification[]> => inTurn((registration) => registration.getNotifications());

/** The plain notification, as the payload declares it. */
interface Plain {
  readonly title: string;
  readonly navigate: string;
}

export class Tray {
  readonly #plain: Plain;
  /**
   * `hidden` shows nothing at all, because the app is visible. `plain` is the start otherwise, and `replaced` follows once a post is shown.
   * `wanted` keeps the plain notification, because it stands for something that has no other.
   */
  #state: "hidden" | "plain" | "wanted" | "replaced";

  private constructor(plain: Plain, isHidden: boolean) {
    this.#plain = plain;
    this.#state = isHidden ? "hidden" : "plain";
  }

  /** Shows the plain notification, unless the browser does so itself or the app is visible. Only this one makes a sound. */
  static async open(event: PushMessageEvent): Promise<Tray> {
    // Expected: an AbortError of the push service. Nothing may keep the notification back.
    const subscription = await scope.registration.pushManager?.getSubscription().catch(() => null);
    // Safari ends a subscription at the third push that shows nothing, even with a visible page.
    const isSafari =
      Boolean(event.notification) || /^https:\/\/[^/]*\.push\.apple\.com\//.test(subscription?.endpoint ?? "");
    const visible = isSafari ? [] : (await windows()).filter(({ visibilityState }) => visibilityState === "visible");
    const isHidden = (await firstWithApp(visible, ANSWER_MS.push)) !== undefined;
    const plain = plainOf(event);
    const tray = new Tray(plain, isHidden);
    if (!isHidden && !event.notification) await tray.#show(plain.title, plain.navigate, { tag: TAG, renotify: true });
    return tray;
  }

  /** Handles a click on a notification: focuses the app's window and takes it to a post's page, or opens a window. */
  static async follow(notification: Notification): Promise<void> {
    if (notification.tag !== TAG && !isOfPost(notification)) return;
    notification.close();
    const { navigate } = notification.data as Plain;
    const all = await windows();
    // A frozen page cannot answer. At the address that would open, it is the app all the same.
    const open =
      (await firstWithApp(all, ANSWER_MS.click)) ?? all.find(({ url }) => url.split("#")[0] === navigate.split("#")[0]);
    if (isOfPost(notification) && open?.url !== navigate) open?.postMessage(GO_TO + navigate, []);
    await (open?.focus() ?? scope.clients.openWindow(navigate));
  }

  /** Shows posts in place of the plain notification. That one stays if it stands for something, and no post is shown. */
  async update({ posts, hasOthers }: Unseen, describe: DescribePost, own: AgentAddress): Promise<void> {
    if (this.#state === "hidden") return;
    let shown = 0;
    for (const [post, from] of posts) {
      const described = checked(() => describe(post, from));
      if (described === undefined) continue;
      const { title, body, navigate = linkTo(linkedAddress(post.address, own), this.#plain.navigate) } = described;
      const data = { address: post.address };
      await this.#show(title, navigate, { tag: `${TAG} ${post.hash}`, body, silent: true, data });
      shown += 1;
    }
    if (shown > 0) {
      this.#state = "replaced";
      await this.tidy();
    } else if ((hasOthers || posts.size > 0) && this.#state === "plain") this.#state = "wanted";
  }

  /** Closes the plain notification if a post's is showing. A push may come for a post that the previous push has already found. */
  async tidy(): Promise<void> {
    if (this.#state === "hidden" || this.#state === "wanted") return;
    const showing = await listShowing();
    if (showing.some(isOfPost)) showing.find(({ tag }) => tag === TAG)?.close();
  }

  /** Ends the browser's subscription. The backend drops the recipient at its next push. */
  async unsubscribe(): Promise<void> {
    await (await scope.registration.pushManager?.getSubscription())?.unsubscribe();
  }

  #show(title: string, navigate: string, options: NotificationOptions & { renotify?: boolean }): Promise<void> {
    // Safari opens `navigate` by itself, and refuses to replace its own notification by one without it.
    const details = { ...options, navigate, data: { navigate, ...(options.data as object) } };
    return inTurn((registration) => registration.showNotification(title, details));
  }
}

const isOwnPage = (url: string): boolean => url.startsWith(`${new URL(scope.registration.scope).origin}/`);

/** A link may be passed on. If it names this device too, a view on an outsider's device refuses it, and begins no conversation of its own. */
const linkedAddress = (conversation: Address, own: AgentAddress): Address =>
  looksLikeDevice(own) ? addressesOf(conversation, own).sharedAddress : conversation;

/** The address is in the fragment, so that it reaches no server's log, and an open page is not loaded again. An app's own fragment stays. */
const linkTo = (conversation: Address, page: string): string =>
  page.includes("#") ? page : `${page}#conversation=${encodeURIComponent(conversation)}`;

/** A member chooses a post's content. One that the app's function cannot word must not hide all later posts. */
function checked(describe: () => PostDescription): (PostDescription & { navigate: string | undefined }) | undefined {
  try {
    const { title, body, navigate: given } = describe();
    const navigate = given === undefined ? given : new URL(given, scope.registration.scope).href;
    if (navigate !== undefined && !isOwnPage(navigate))
      throw new TypeError("a notification's `navigate` is not in the service worker's origin");
    return { title, body: body.slice(0, BODY_LENGTH_MAX), navigate };
  } catch (thrown) {
    reportError(thrown);
    return undefined;
  }
}

/** Parses the placeholder out of the push's payload, with defaults for anything that is missing or invalid. */
function plainOf({ notification, data }: PushMessageEvent): Plain {
  let declared: Partial<Record<keyof Plain, unknown>> | undefined;
  try {
    declared = notification ?? JSON.parse(data?.text() ?? "").notification;
  } catch {
    // Expected: a SyntaxError, because a push from the browser's developer tools has any text.
  }
  const { title, navigate } = declared ?? {};
  return {
    title: typeof title === "string" ? title : "New message",
    // The deployment writes the payload. It must not put a link to another site under a friend's words.
    navigate: typeof navigate === "string" && isOwnPage(navigate) ? navigate : scope.registration.scope,
  };
}
