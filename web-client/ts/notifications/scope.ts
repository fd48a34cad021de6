/**
 * A push shows nothing while the app is visible, and a click should focus the app's window. This file finds such a window, and gives typed
 * access to the service worker's global scope.
 */
import { sleep } from "../time/timer.js";
import { IS_APP_OPEN } from "../rules/push.js";

interface WindowClient {
  readonly url: string;
  readonly visibilityState: string;
  focus(): Promise<unknown>;
  postMessage(message: unknown, transfer: MessagePort[]): void;
}

/** TypeScript has these types in a library that excludes a page's. */
export const scope = globalThis as unknown as {
  readonly registration: ServiceWorkerRegistration;
  readonly clients: {
    matchAll(options: { type: "window"; includeUncontrolled: true }): Promise<WindowClient[]>;
    openWindow(url: string): Promise<unknown>;
  };
  addEventListener<Event>(type: string, listener: (event: Event) => unknown): void;
};

/** All windows of the origin. The one that had the focus last comes first. */
export const windows = (): Promise<WindowClient[]> =>
  scope.clients.matchAll({ type: "window", includeUncontrolled: true });

/**
 * Returns the first of these windows that has the notified agent open, and says so within `waitMs`. An address cannot tell: the app
 * may be at any path, and its origin may also have a blog or a login page.
 */
export async function firstWithApp(among: readonly WindowClient[], waitMs: number): Promise<WindowClient | undefined> {
  const done = new AbortController();
  const late = sleep(waitMs, done.signal).then(() => false);
  const asked = among.map((window) => {
    const { port1, port2 } = new MessageChannel();
    window.postMessage(IS_APP_OPEN, [port2]);
    return { window, port: port1, answer: new Promise((resolve) => (port1.onmessage = resolve)) };
  });
  try {
    for (const { window, answer } of asked) if (await Promise.race([answer, late])) return window;
    return undefined;
  } finally {
    done.abort();
    for (const { port } of asked) port.close();
  }
}
