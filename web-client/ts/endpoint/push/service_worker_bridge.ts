/**
 * The page's side of push. It tells the service worker whether the app is open, and renews a push subscription that the
 * browser has dropped. Every endpoint in a page does this automatically.
 */
import { NAVIGATE_PREFIX, IS_APP_OPEN } from "../../rules/push_subscription.js";
import type { EndpointInternals } from "../internals.js";
import { syncPushSubscription } from "./browser_subscription.js";

/**
 * Responds to the service worker's messages, and keeps the browser's push subscription in sync with the agent. Settles
 * when the endpoint closes.
 *
 * @internal
 */
export async function runServiceWorkerBridge(internals: EndpointInternals): Promise<void> {
  const { events, settings, log } = internals;
  const workers = "document" in globalThis ? navigator.serviceWorker : undefined;
  if (workers === undefined) return;
  const onWorkerMessage = ({ data, ports }: MessageEvent): void => {
    if (data === IS_APP_OPEN && events.state().push !== undefined) ports[0]?.postMessage(true);
    // Navigate on the service worker's behalf, because it can only navigate pages that were loaded after it was
    // installed.
    if (typeof data === "string" && data.startsWith(NAVIGATE_PREFIX))
      location.assign(data.slice(NAVIGATE_PREFIX.length));
  };
  const syncSubscription = async (): Promise<void> => {
    for (const registration of await workers.getRegistrations()) {
      // The service worker opens this agent on a push only if the agent is the logged-in user's device. If updating the
      // subscription fails, it is retried on the next push or when the endpoint next opens.
      await syncPushSubscription(internals, registration, settings.user !== undefined).catch(
        log.failureHandler("renewing the push subscription"),
      );
    }
  };
  workers.addEventListener("message", onWorkerMessage);
  try {
    await syncSubscription();
    for await (const event of events.read(undefined)) {
      const isGone = event.kind === "push" && event.code === "target-gone";
      if (isGone || (event.kind === "connection" && event.reason === "retired")) await syncSubscription();
    }
  } finally {
    workers.removeEventListener("message", onWorkerMessage);
  }
}
