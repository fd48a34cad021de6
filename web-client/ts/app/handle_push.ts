/** A person should learn of a post while the app is closed. These are the public handlers for a service worker's Web Push events. */
import type { OpenOptions } from "../endpoint/endpoint.js";
import { partsOf } from "./parts.js";
import { scope } from "../notifications/scope.js";
import { Tray } from "../notifications/tray.js";
import type { DescribePost, NotificationClickEvent, PushMessageEvent } from "../notifications/types.js";
import { resubscribe, visit } from "../notifications/visit.js";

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
 * - Of many waiting posts, it shows the eight newest, but those in a stranger's group only if there is room.
 * - It hides the text of strangers, blocked agents and devices known to be retired or suspended.
 * - The deployment writes the plain notification, so a dishonest one can change its title. A click opens only a page of your own
 *   origin, except in Safari, which shows that notification by itself.
 *
 * @example
 * ```ts
 * self.addEventListener("push", (event) => handlePush(event, { url: "https://conclave.example", name: "alice" }));
 * ```
 *
 * @param options - the options of `Endpoint.open`, without `backend`, or a promise of them.
 * @throws {@link client!ConclaveError ConclaveError} `not-found`, or the errors of `Endpoint.open`. The plain notification stays.
 */
export function handlePush(
  event: PushMessageEvent,
  options: OpenOptions | Promise<OpenOptions>,
  describe?: DescribePost,
): Promise<void> {
  const handled = visit(event, options, partsOf, describe);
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
