/**
 * A hook that sets up push notifications. To receive them while no tab is open, a page must obtain permission, register
 * a service worker and enable push, and must repeat the last two steps on every visit.
 */
import { useEffect, useRef, useState } from "react";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { PushOptions } from "../endpoint/push/targets.js";
import { ConclaveError } from "../rules/errors.js";
import { createOptionCheck } from "../rules/util/options.js";
import { useConnection, useEndpoint, useProvidedSession } from "./provider.js";
import { useStableCallback } from "./use_stable_callback.js";

/** Options for `useNotifications`. */
export interface NotificationsOptions extends PushOptions {
  /**
   * The placeholder title that a notification shows until its post has been fetched and decrypted. The default is "New
   * message".
   */
  readonly title?: string;
  /**
   * The page to open when a notification is clicked. The default is the current page without its query string, which
   * may contain a secret.
   */
  readonly navigate?: string;
}

/** The result of {@link useNotifications}. */
export interface NotificationsState {
  /**
   * Whether notifications are turned on. The status is `unavailable` until the endpoint is open, and in browsers
   * without Web Push. On iOS, only apps added to the Home Screen support Web Push.
   */
  readonly status: "unavailable" | "off" | "on";
  /**
   * The error that prevented the endpoint from opening, or that prevented the push subscription of an earlier visit
   * from being renewed.
   */
  readonly error: Error | undefined;
  /**
   * Requests permission and turns notifications on. Call it from a click handler.
   *
   * @throws {@link client!ConclaveError ConclaveError} `permission-denied` if the user refuses, `module-unavailable` if
   *   the service worker does not start, or any error of `Endpoint.enablePush`.
   */
  enable(): Promise<void>;
  /** Waits for the endpoint to open, then turns notifications off. Signing out with `signOut` does this too. */
  disable(): Promise<void>;
}

/** The outcome of this page's latest attempt to enable, renew or disable notifications. */
interface SetupOutcome {
  readonly endpoint: Endpoint;
  readonly status: "on" | "off";
  readonly error?: Error;
}

const checkOptions = /* @__PURE__ */ createOptionCheck<NotificationsOptions>({
  title: true,
  navigate: true,
  invitations: true,
});

const notAllowedError = (): ConclaveError =>
  new ConclaveError("permission-denied", "Allow notifications for this site in your browser's settings.");

/**
 * Registers the service worker and waits until it is active. `navigator.serviceWorker.ready` is unsuitable because it
 * never resolves if the page is outside the worker's scope.
 */
async function registerServiceWorker(script: string): Promise<ServiceWorkerRegistration> {
  const failure = (cause?: unknown) =>
    new ConclaveError("module-unavailable", `the service worker ${script} failed to start`, { cause });
  const registration = await navigator.serviceWorker.register(script, { type: "module" }).catch((thrown: unknown) => {
    throw failure(thrown);
  });
  while (registration.active === null) {
    const worker = registration.installing ?? registration.waiting;
    if (worker === null) throw failure();
    await new Promise((resolve) => worker.addEventListener("statechange", resolve, { once: true }));
  }
  return registration;
}

/**
 * Notifies the user of new posts on this device, even while no tab is open. The device remembers whether notifications
 * are on. Clicking a notification opens the page given in `navigate`, where {@link useSelectedConversation} selects the
 * post's conversation.
 *
 * @example
 * ```tsx
 * import serviceWorker from "./service_worker.ts?worker&url"; // Vite bundles it
 *
 * const { status, enable } = useNotifications(serviceWorker);
 * ```
 *
 * @param serviceWorker - the URL of a module that calls {@link service-worker!listenForPush listenForPush}. It can be
 *   in any folder on the page's origin, and replaces any other service worker registered from the same folder.
 */
export function useNotifications(serviceWorker: string | URL, options: NotificationsOptions = {}): NotificationsState {
  checkOptions(options);
  const { title = "New message", navigate: page, invitations = false } = options;
  const endpoint = useEndpoint();
  const connection = useConnection();
  const session = useProvidedSession();
  const [last, setLast] = useState<SetupOutcome | undefined>(undefined);
  const renewal = useRef(Promise.resolve());
  const attempt = last?.endpoint === endpoint ? last : undefined;
  const available = endpoint !== undefined && "PushManager" in globalThis ? endpoint : undefined;

  async function subscribe(open: Endpoint, registration: ServiceWorkerRegistration): Promise<void> {
    const navigate = new URL(page ?? location.pathname, location.href).href;
    await open.enablePush({ registration, title, navigate }, { invitations });
    setLast({ endpoint: open, status: "on" });
  }

  const script = String(serviceWorker);
  const renew = useStableCallback(async (open: Endpoint) => {
    // Subscribing without permission would prompt for it outside a user gesture.
    if (Notification.permission !== "granted") throw notAllowedError();
    const registration = await registerServiceWorker(script);
    // A sign-out may have turned notifications off in the meantime.
    if (open.state.push) await subscribe(open, registration);
  });

  // Renew the push subscription, because since the last visit a new build may have renamed the script, or the user may
  // have revoked the permission.
  useEffect(() => {
    if (!available?.state.push) return undefined;
    const renewed = renewal.current.then(() => renew(available));
    renewal.current = renewed.catch((error: Error) => {
      // After a transient failure the existing subscription stays active, and the next visit retries.
      if (error instanceof ConclaveError && error.retryable)
        internalsOf(available).log.failureHandler("renewing the notifications")(error);
      else setLast({ endpoint: available, status: "off", error });
    });
    return undefined;
  }, [available, renew, script, title, page, invitations]);

  return {
    status: available === undefined ? "unavailable" : (attempt?.status ?? (available.state.push ? "on" : "off")),
    error: connection.status === "failed" ? connection.error : attempt?.error,
    async enable() {
      if (endpoint === undefined) throw connection.error ?? new ConclaveError("closed", "the endpoint is not open");
      if (available === undefined)
        throw new ConclaveError("unimplemented", "Web Push is not available in this browser");
      if ((await Notification.requestPermission()) !== "granted") throw notAllowedError();
      await subscribe(available, await registerServiceWorker(script));
    },
    async disable() {
      const open = await session.whenOpen();
      // Wait for any renewal in flight, which would otherwise turn notifications back on.
      await renewal.current;
      await open.disablePush();
      setLast({ endpoint: open, status: "off" });
    },
  };
}
