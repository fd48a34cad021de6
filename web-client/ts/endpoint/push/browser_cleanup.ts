/**
 * Removes what push has left in the browser for a user who has signed out. None of it needs an open endpoint or the
 * network.
 */
import { normalizeDeploymentUrl } from "../../deployment/deployment.js";
import { readNote, writeNote } from "../../hosts/browser/shared_notes.js";
import { NOTIFICATION_TAG } from "../../rules/push_subscription.js";
import { whenSettled } from "../../rules/util/when_settled.js";

/**
 * The prefix of the notes that mark a service worker's push subscription as an agent's rather than the app's. Each
 * holds the URL of that agent's deployment.
 */
const PUSH_SCOPE = "push ";

/** What release 0.9.0 noted instead of the URL. The agent replaces it when it next opens. */
const ANY_DEPLOYMENT = "on";

/** Notes that the push subscription of the service worker with this scope belongs to an agent at `url`. */
export const notePushScope = (url: string, scope: string): void =>
  void writeNote(PUSH_SCOPE + scope, normalizeDeploymentUrl(url));

/** Closes the notifications that `handlePush` has shown for the deployment. Never rejects. */
export const closeNotifications = (url: string): Promise<unknown> =>
  forEachRegistration(url, async (registration) => {
    for (const notification of await registration.getNotifications()) {
      if (notification.tag.split(" ")[0] === NOTIFICATION_TAG) notification.close();
    }
  });

/** Cancels the deployment's push subscriptions, so that pushes stop even if it cannot be told. Never rejects. */
export const cancelPushSubscriptions = (url: string): Promise<unknown> =>
  forEachRegistration(url, async ({ scope, pushManager }) => {
    if (!readNote(PUSH_SCOPE + scope)) return;
    await (await pushManager.getSubscription())?.unsubscribe();
    writeNote(PUSH_SCOPE + scope, null);
  });

/** Runs `action` on each service worker's registration, except those that belong to another deployment. */
function forEachRegistration(
  url: string,
  action: (registration: ServiceWorkerRegistration) => Promise<void>,
): Promise<unknown> {
  const isOurs = ({ scope }: ServiceWorkerRegistration): boolean =>
    [ANY_DEPLOYMENT, normalizeDeploymentUrl(url)].includes(readNote(PUSH_SCOPE + scope) ?? ANY_DEPLOYMENT);
  // Expected: a TypeError or SecurityError where service workers, notifications or push are unavailable.
  const run = async () =>
    Promise.allSettled((await navigator.serviceWorker.getRegistrations()).filter(isOurs).map(action));
  return whenSettled(run());
}
