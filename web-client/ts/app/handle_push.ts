/**
 * The public handlers for a service worker's Web Push events, which notify the user of new posts while the app is
 * closed.
 */
import type { OpenOptions } from "../endpoint/endpoint.js";
import { scope } from "../notifications/service_worker_scope.js";
import { Tray } from "../notifications/tray.js";
import type { DescribePost, NotificationClickEvent, PushMessageEvent } from "../notifications/types.js";
import { resubscribe, processPush } from "../notifications/process_push.js";

/**
 * Registers {@link handlePush}, {@link handleSubscriptionChange} and {@link handleNotificationClick} as the service
 * worker's event listeners. Call it at the top level of the script, because browsers dispatch only the events that had
 * a listener when the script first ran.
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
 * Handles a `push` event for a subscription created by `Endpoint.enablePush`. Immediately shows a generic notification,
 * opens the agent so that it can sign and vote, and then replaces the generic notification with one for each new post
 * from a known agent. No messages are acknowledged. Except in Safari, nothing is shown while a page of the app is
 * visible.
 *
 * Pass the same options that the page uses to open the endpoint. There may be no page open, so a `credential` function
 * must be able to obtain its token on its own.
 *
 * - If the user's login has expired, the generic notification remains, and the post waits until the app is next opened.
 * - The generic notification also remains if a hidden page has already acknowledged the message.
 * - At most the eight newest posts are shown. Posts in a stranger's group have the lowest priority.
 * - Text from strangers, blocked agents and devices known to be retired or suspended is never shown.
 * - The deployment supplies the generic notification, so a dishonest deployment can change its title. A click can only
 *   open a page on your own origin, except in Safari, which displays that notification itself.
 *
 * @example
 * ```ts
 * self.addEventListener("push", (event) => handlePush(event, { url: "https://conclave.example", name: "alice" }));
 * ```
 *
 * @param options - the options for `Endpoint.open`, without `backend`, or a promise of them.
 * @throws {@link client!ConclaveError ConclaveError} `not-found`, or the errors of `Endpoint.open`. The generic
 *   notification then remains.
 */
export function handlePush(
  event: PushMessageEvent,
  options: OpenOptions | Promise<OpenOptions>,
  describe?: DescribePost,
): Promise<void> {
  const handled = processPush(event, options, describe);
  event.waitUntil(handled);
  return handled;
}

/**
 * Handles a click on a notification shown by {@link handlePush}: closes the notification and opens its page. If the app
 * is already open, its window is focused instead. For a post's notification, that window also navigates to the post's
 * page, without reloading if only the fragment differs. The app's other notifications are ignored.
 *
 * The handler posts string messages that start with `conclave: ` to your pages, so ignore those in your own `message`
 * listener. An endpoint opened inside your own worker does not receive them.
 */
export function handleNotificationClick(event: NotificationClickEvent): void {
  event.waitUntil(Tray.handleClick(event.notification));
}

/**
 * Handles the `pushsubscriptionchange` event by registering a new subscription with the deployment after the push
 * service has ended or replaced the old one. Without this handler, no pushes arrive until a page opens the agent again.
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
