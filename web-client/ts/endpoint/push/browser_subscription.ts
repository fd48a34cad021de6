/**
 * A browser has one push subscription for a service worker, and it can stop matching the one in the agent's store. Pushes then no longer
 * reach the agent. This is the only code that makes the subscription, or compares the two. `rules/push.ts` has the rule.
 */
import { ConclaveError } from "../../rules/errors.js";
import { type SubscriptionFacts, subscriptionStep } from "../../rules/push.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { isError } from "../../rules/util/kinds.js";
import type { Target } from "../../owner/push/rules/recipient_state.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";

type BrowserTarget = Extract<Target, { kind: "browser" }>;
type PushSettings = Pick<BrowserTarget, "title" | "navigate" | "requests">;
/** `isRetired`: the agent is a device that its user has removed. `isServed`: this registration's service worker opens the agent. */
type AgentFacts = Pick<SubscriptionFacts, "isRetired" | "isServed">;

export class BrowserSubscription {
  readonly #client: EndpointClient;
  readonly #registration: ServiceWorkerRegistration;

  constructor(client: EndpointClient, registration: ServiceWorkerRegistration) {
    this.#client = client;
    this.#registration = registration;
  }

  /** Makes this agent the one that gets the registration's pushes. */
  enable(settings: PushSettings): Promise<void> {
    return withPushLock(async () => {
      const { step } = await this.#compare({ isRetired: false, isServed: true });
      await this.#subscribe(settings, step !== "keep").catch((thrown: unknown) =>
        thrown instanceof ConclaveError && thrown.code === "target-gone"
          ? this.#subscribe(settings, true)
          : Promise.reject(thrown),
      );
    });
  }

  /** Replaces or ends the subscription if it no longer matches the store. It never asks the person for a permission. */
  async follow(facts: AgentFacts): Promise<void> {
    // A tab of Safari on iOS has service workers, but no push.
    if (this.#registration.pushManager === undefined) return;
    return withPushLock(async () => {
      const { step, target, current } = await this.#compare(facts);
      if (step === "replace" && target !== undefined) {
        const permission = await this.#registration.pushManager.permissionState({ userVisibleOnly: true });
        if (permission === "granted") await this.#subscribe(target, true);
      } else if (step === "end" && current !== null) {
        // One for another key is the app's own, or another deployment's.
        if (current.endpoint === target?.url || isFor(current, await this.#client.call("pushServerKey", [])))
          await current.unsubscribe();
      }
    });
  }

  async #compare(facts: AgentFacts) {
    const { target: any, isGone } = await this.#client.call("pushTarget", []);
    const target = any?.kind === "browser" && any.scope === this.#registration.scope ? any : undefined;
    const current = await this.#registration.pushManager.getSubscription().catch(fail);
    const step = subscriptionStep({ ...facts, stored: target?.url, current: current?.endpoint, isGone });
    return { step, target, current };
  }

  /** Subscribes, and stores the address. It also replaces a subscription that is bound to another key than the deployment's. */
  async #subscribe({ title, navigate, requests }: PushSettings, replaces: boolean): Promise<void> {
    const { pushManager, scope } = this.#registration;
    const key = await this.#client.call("pushServerKey", []);
    const old = await pushManager.getSubscription().catch(fail);
    if (old !== null && (replaces || !isFor(old, key))) await old.unsubscribe().catch(fail);
    const made = await pushManager
      .subscribe({ userVisibleOnly: true, applicationServerKey: Uint8Array.from(key) })
      .catch(fail);
    const url = made.endpoint;
    const p256dh = textOf(made.getKey("p256dh"));
    const auth = textOf(made.getKey("auth"));
    const target: Target = { kind: "browser", scope, url, p256dh, auth, title, navigate, requests };
    await this.#client.call("choosePush", [JSON.stringify(target)]);
  }
}

/**
 * Tabs and the service worker change push under one lock. Otherwise one could end a subscription that another is about to store, or
 * store one after the app has disabled push.
 */
export async function withPushLock(action: () => Promise<void>): Promise<void> {
  await (globalThis.navigator?.locks?.request("conclave-push", action) ?? action());
}

const textOf = (bytes: ArrayBuffer | null | undefined): string => toBase64url(new Uint8Array(bytes ?? []));

const isFor = ({ options }: PushSubscription, key: Uint8Array): boolean =>
  textOf(options.applicationServerKey) === toBase64url(key);

function fail(cause: unknown): never {
  if (isError(cause) && cause.name === "NotAllowedError")
    throw new ConclaveError("permission-denied", "the user has not allowed notifications", { cause });
  throw new ConclaveError("network-unavailable", `the browser can not subscribe: ${describeError(cause)}`, {
    cause,
    retryable: true,
  });
}
