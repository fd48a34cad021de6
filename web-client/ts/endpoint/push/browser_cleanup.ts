/**
 * Removes what push has left in the browser for a user who has signed out. None of it needs an open endpoint or the
 * network.
 */
import { readNote, writeNote } from "../../hosts/browser/shared_notes.js";
import { NOTIFICATION_TAG } from "../../rules/push_subscription.js";
import { whenSettled } from "../../rules/util/when_settled.js";

/** The prefix of the notes that mark a service worker's push subscription as an agent's rather than the app's. */
const PUSH_SCOPE = "push ";

/** Notes that the push subscription of the service worker with this scope belongs to an agent. */
export const notePushScope = (scope: string): void => void writeNote(PUSH_SCOPE + scope, "on");

/** Closes the notifications that `handlePush` has shown. Never rejects. */
export const closeNotifications = (): Promise<unknown> =>
  forEachRegistration(async (registration) => {
    for (const notification of await registration.getNotifications()) {
      if (notification.tag.split(" ")[0] === NOTIFICATION_TAG) notification.close();
    }
  });

/** Cancels the agents' push subscriptions, so that pushes stop even if the deployment cannot be told. Never rejects. */
export const cancelPushSubscriptions = (): Promise<unknown> =>
  forEachRegistration(async ({ scope, pushManager }) => {
    if (!readNote(PUSH_SCOPE + scope)) return;
    await (await pushManager.getSubscription())?.unsubscribe();
    writeNote(PUSH_SCOPE + scope, null);
  });

/** Runs `action` on each service worker's registration. */
function forEachRegistration(action: (registration: ServiceWorkerRegistration) => Promise<void>): Promise<unknown> {
  // Expected: a TypeError or SecurityError where service workers, notifications or push are unavailable.
  const run = async () => Promise.allSettled((await navigator.serviceWorker.getRegistrations()).map(action));
  return whenSettled(run());
}
