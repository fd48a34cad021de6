/**
 * Detects when the user is present at this device, so that new conversations go to the device that is actually in use.
 * A running endpoint is not enough evidence, because a push or a hidden tab also runs one. Each tab therefore watches
 * for user activity and reports it to the store owner (the tab or worker that runs the engine), which informs the
 * Registry (`owner/device_activity_reporter.ts`).
 */
import { isServiceWorker } from "../hosts/browser/environment.js";
import type { UserActivityKind } from "../rules/users/activity_report_throttle.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";

/**
 * The input events that count as user activity. A laptop's page stays visible and focused while the user looks at a
 * phone, so only input shows that the user is back.
 */
const INPUTS = ["keydown", "pointerdown", "wheel"];

/**
 * The minimum interval between reports of user input. Input events arrive in bursts, and each report costs a message to
 * the store owner.
 */
const INPUT_INTERVAL_MS = 1_000;

export class UserActivityWatcher {
  readonly #client: EndpointClient;
  /** The page's document, or `undefined` in a worker and outside browsers. */
  readonly #page = globalThis.document as Document | undefined;
  #inputAt = -Infinity;

  /** Starts watching for user activity until the endpoint ends. */
  constructor(client: EndpointClient) {
    this.#client = client;
    const page = this.#page;
    this.#reportIfVisible(page === undefined ? "start" : "look");
    if (page === undefined) return;
    this.#listen(page, "visibilitychange", () => this.#notifyOwner(page.hidden ? "leave" : "look"));
    this.#listen(page.defaultView, "focus", () => this.#reportIfVisible("look"));
    // Listen in the capture phase, because the app may stop an event's propagation.
    for (const type of INPUTS) this.#listen(page, type, () => this.#onInput(), { capture: true, passive: true });
  }

  onSend(): void {
    this.#reportIfVisible("write");
  }

  #onInput(): void {
    if (Math.abs(Date.now() - this.#inputAt) < INPUT_INTERVAL_MS) return;
    this.#inputAt = Date.now();
    this.#reportIfVisible("look");
  }

  #reportIfVisible(activity: UserActivityKind): void {
    const isUnattended = this.#page?.hidden ?? isServiceWorker();
    if (!isUnattended) this.#notifyOwner(activity);
  }

  #notifyOwner(activity: UserActivityKind): void {
    // Expected: the call rejects if the endpoint has ended or is paused. The endpoint reports those states itself.
    this.#client.call("noteActivity", [activity]).catch(() => undefined);
  }

  #listen(target: EventTarget | null, type: string, listener: () => void, options?: AddEventListenerOptions): void {
    // Remove the listener explicitly instead of using the `signal` option, because jsdom rejects Node's `AbortSignal`.
    target?.addEventListener(type, listener, options);
    void this.#client.closed.then(() => target?.removeEventListener(type, listener, options));
  }
}
