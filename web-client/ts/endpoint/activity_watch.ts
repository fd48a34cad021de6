/**
 * A new conversation should go to the device at which its user is. A running endpoint does not show that: a push or a hidden tab runs one too.
 * So each tab watches for signs of the person, and passes them to the store's owner, which tells the Registry (`owner/opened_reports.ts`).
 */
import type { Activity } from "../rules/users/report_throttle.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";

/** A laptop's page stays visible and focused while she looks at her phone. Then only these show that she is back. */
const INPUTS = ["keydown", "pointerdown", "wheel"];

/** Inputs come in bursts, and each that is passed on is a message to the owner. */
const INPUT_INTERVAL_MS = 1_000;

export class ActivityWatch {
  readonly #client: EndpointClient;
  /** `undefined` in a worker, and outside browsers. */
  readonly #page = globalThis.document as Document | undefined;
  #inputAt = -Infinity;

  /** Watches until the endpoint ends. */
  constructor(client: EndpointClient) {
    this.#client = client;
    const page = this.#page;
    this.#note(page === undefined ? "start" : "look");
    if (page === undefined) return;
    this.#listen(page, "visibilitychange", () => this.#tellOwner(page.hidden ? "leave" : "look"));
    this.#listen(page.defaultView, "focus", () => this.#note("look"));
    // It captures, because an app may stop an event.
    for (const type of INPUTS) this.#listen(page, type, () => this.#onInput(), { capture: true, passive: true });
  }

  onSend(): void {
    this.#note("write");
  }

  #onInput(): void {
    if (Math.abs(Date.now() - this.#inputAt) < INPUT_INTERVAL_MS) return;
    this.#inputAt = Date.now();
    this.#note("look");
  }

  #note(activity: Activity): void {
    const isUnattended = this.#page?.hidden ?? "ServiceWorkerGlobalScope" in globalThis;
    if (!isUnattended) this.#tellOwner(activity);
  }

  #tellOwner(activity: Activity): void {
    // Expected: the end or the pause of the endpoint, which it reports itself.
    this.#client.call("noteActivity", [activity]).catch(() => undefined);
  }

  #listen(target: EventTarget | null, type: string, listener: () => void, options?: AddEventListenerOptions): void {
    // Not the option `signal`: jsdom refuses a signal of Node's.
    target?.addEventListener(type, listener, options);
    void this.#client.closed.then(() => target?.removeEventListener(type, listener, options));
  }
}
