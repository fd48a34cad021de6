/**
 * To be notified while no tab is open, a page must get a permission, register a service worker and enable push, and repeat the last two
 * at each visit. This hook takes those steps.
 */
import { useEffect, useRef, useState } from "react";
import type { Endpoint } from "../endpoint/endpoint.js";
import type { PushOptions } from "../endpoint/push/targets.js";
import { ConclaveError } from "../rules/errors.js";
import { optionCheck } from "../rules/util/options.js";
import { useConnection, useEndpoint, useProvidedSession } from "./provider.js";
import { useStableCallback } from "./use_stable_callback.js";

/** How to notify. */
export interface NotificationsOptions extends PushOptions {
  /** The title of the notification that shows until the post is read. The default is "New message". */
  readonly title?: string;
  /** The page that a click on a notification opens. The default is the current one, without its query, which may hold a secret. */
  readonly navigate?: string;
}

/** The result of {@link useNotifications}. */
export interface NotificationsState {
  /** `unavailable` until the endpoint is open, and in a browser without Web Push. On iOS, only an app on the Home Screen has that. */
  readonly status: "unavailable" | "off" | "on";
  /** Why the endpoint cannot be opened, or why the notifications of an earlier visit could not be renewed. */
  readonly error: Error | undefined;
  /**
   * Asks for the permission, and turns the notifications on. Call it from a click.
   *
   * @throws {@link client!ConclaveError ConclaveError} `permission-denied` if the person refuses, `module-unavailable` if the service
   * worker does not start, or the errors of `Endpoint.enablePush`.
   */
  enable(): Promise<void>;
  /** Turns the notifications off, once the endpoint is open. Call it before a logout too, or the browser goes on notifying whoever uses it next. */
  disable(): Promise<void>;
}

/** How the last change on this page has ended. */
interface Attempt {
  readonly endpoint: Endpoint;
  readonly status: "on" | "off";
  readonly error?: Error;
}

const checkOptions = /* @__PURE__ */ optionCheck<NotificationsOptions>({
  title: true,
  navigate: true,
  invitations: true,
});

const notAllowed = (): ConclaveError =>
  new ConclaveError("permission-denied", "Allow notifications for this site in your browser's settings.");

/** `navigator.serviceWorker.ready` would wait for ever, unless the worker's scope includes the page. */
async function register(script: string): Promise<ServiceWorkerRegistration> {
  const failure = (cause?: unknown) =>
    new ConclaveError("module-unavailable", `the service worker ${script} does not start`, { cause });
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
 * Notifies the person of new posts on this device, also while no tab is open. The device remembers the choice. A click on a notification
 * opens the page `navigate`, where {@link useSelectedConversation} selects the post's conversation.
 *
 * @example
 * ```tsx
 * import serviceWorker from "./service_worker.ts?worker&url"; // Vite bundles it
 *
 * const { status, enable } = useNotifications(serviceWorker);
 * ```
 *
 * @param serviceWorker - the address of a module that calls {@link service-worker!listenForPush listenForPush}. It may be in any folder of
 * the page's origin. It replaces another service worker from the same folder.
 */
export function useNotifications(serviceWorker: string | URL, options: NotificationsOptions = {}): NotificationsState {
  checkOptions(options);
  const { title = "New message", navigate: page, invitations = false } = options;
  const endpoint = useEndpoint();
  const connection = useConnection();
  const session = useProvidedSession();
  const [last, setLast] = useState<Attempt | undefined>(undefined);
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
    // Subscribing would ask for the permission, without a click.
    if (Notification.permission !== "granted") throw notAllowed();
    const registration = await register(script);
    // A sign-out may have turned them off meanwhile.
    if (open.state.push) await subscribe(open, registration);
  });

  // Since the last visit, a new build may have renamed the script, or the person may have withdrawn the permission.
  useEffect(() => {
    if (!available?.state.push) return undefined;
    const renewed = renewal.current.then(() => renew(available));
    renewal.current = renewed.catch((error: Error) => {
      // The earlier subscription goes on, and the next visit renews it.
      if (error instanceof ConclaveError && error.retryable)
        available.log.onFailure("renewing the notifications")(error);
      else setLast({ endpoint: available, status: "off", error });
    });
    return undefined;
  }, [available, renew, script, title, page, invitations]);

  return {
    status: available === undefined ? "unavailable" : (attempt?.status ?? (available.state.push ? "on" : "off")),
    error: connection.status === "failed" ? connection.error : attempt?.error,
    async enable() {
      if (endpoint === undefined) throw connection.error ?? new ConclaveError("closed", "the endpoint is not open");
      if (available === undefined) throw new ConclaveError("unimplemented", "this browser has no Web Push here");
      if ((await Notification.requestPermission()) !== "granted") throw notAllowed();
      await subscribe(available, await register(script));
    },
    async disable() {
      const open = await session.whenOpen();
      // A renewal that ends later would turn them on again.
      await renewal.current;
      await open.disablePush();
      setLast({ endpoint: open, status: "off" });
    },
  };
}
