/**
 * Gives typed access to the service worker's global scope, and finds the windows in which the app is open. A push shows
 * no notification while such a window is visible, and clicking a notification should focus one.
 */
import { sleep } from "../time/timer.js";
import { IS_APP_OPEN } from "../rules/push_subscription.js";

interface WindowClient {
  readonly url: string;
  readonly visibilityState: string;
  focus(): Promise<unknown>;
  postMessage(message: unknown, transfer: MessagePort[]): void;
}

/**
 * The service worker's global scope. It is declared here because TypeScript's library for workers cannot be combined
 * with its DOM library.
 */
export const scope = globalThis as unknown as {
  readonly registration: ServiceWorkerRegistration;
  readonly clients: {
    matchAll(options: { type: "window"; includeUncontrolled: true }): Promise<WindowClient[]>;
    openWindow(url: string): Promise<unknown>;
  };
  addEventListener<Event>(type: string, listener: (event: Event) => unknown): void;
};

/** Returns all of the origin's windows, most recently focused first. */
export const listWindows = (): Promise<WindowClient[]> =>
  scope.clients.matchAll({ type: "window", includeUncontrolled: true });

/**
 * Returns the first window in `among` that confirms within `waitMs` that it has the notified agent open. URLs are not
 * enough to decide this, because the app may be at any path and its origin may also serve a blog or a login page.
 */
export async function findWindowWithApp(
  among: readonly WindowClient[],
  waitMs: number,
): Promise<WindowClient | undefined> {
  const done = new AbortController();
  const late = sleep(waitMs, done.signal).then(() => false);
  const asked = among.map((window) => {
    const { port1, port2 } = new MessageChannel();
    window.postMessage(IS_APP_OPEN, [port2]);
    return { window, port: port1, response: new Promise((resolve) => (port1.onmessage = resolve)) };
  });
  try {
    for (const { window, response } of asked) if (await Promise.race([response, late])) return window;
    return undefined;
  } finally {
    done.abort();
    for (const { port } of asked) port.close();
  }
}
