/**
 * Keeps the browser's push subscription in sync with the agent's store. A browser has one subscription per service
 * worker, and if it stops matching the stored one, pushes no longer reach the agent. This is the only code that creates
 * the subscription or compares the two. The decision logic is in `rules/push_subscription.ts`.
 */
import { ConclaveError } from "../../rules/errors.js";
import { type PushSubscriptionState, decideSubscriptionAction } from "../../rules/push_subscription.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { isError } from "../../rules/util/type_guards.js";
import type { PushTarget } from "../../owner/push/rules/recipient_state.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { EndpointInternals } from "../internals.js";
import { notePushScope } from "./browser_cleanup.js";

type BrowserTarget = Extract<PushTarget, { kind: "browser" }>;
type PushSettings = Pick<BrowserTarget, "title" | "navigate" | "requests">;
/**
 * The facts about an agent that determine what happens to its push subscription. `isRetired` means that the agent is a
 * device that its user has removed. `isServed` means that this registration's service worker opens this agent.
 */
type AgentPushStatus = Pick<PushSubscriptionState, "isRetired" | "isServed">;

export class BrowserSubscription {
  readonly #client: EndpointClient;
  /** The deployment's URL. */
  readonly #url: string;
  readonly #registration: ServiceWorkerRegistration;

  constructor(client: EndpointClient, url: string, registration: ServiceWorkerRegistration) {
    this.#client = client;
    this.#url = url;
    this.#registration = registration;
  }

  /** Subscribes to push, making this agent the recipient of the registration's pushes. */
  enable(settings: PushSettings): Promise<void> {
    return withPushLock(async () => {
      const { step } = await this.#compareWithStore({ isRetired: false, isServed: true });
      await this.#subscribe(settings, step !== "keep").catch((thrown: unknown) =>
        thrown instanceof ConclaveError && thrown.code === "target-gone"
          ? this.#subscribe(settings, true)
          : Promise.reject(thrown),
      );
    });
  }

  /**
   * Replaces or cancels the browser's subscription if it no longer matches the store. Never prompts the user for
   * permission.
   */
  async sync(facts: AgentPushStatus): Promise<void> {
    // In Safari on iOS, an ordinary tab supports service workers but not push.
    if (this.#registration.pushManager === undefined) return;
    return withPushLock(async () => {
      const { step, target, current } = await this.#compareWithStore(facts);
      if (step === "replace" && target !== undefined) {
        const permission = await this.#registration.pushManager.permissionState({ userVisibleOnly: true });
        if (permission === "granted") await this.#subscribe(target, true);
      } else if (step === "end" && current !== null) {
        // Leave a subscription for a different server key alone, because it belongs to the app itself or to another
        // deployment.
        if (current.endpoint === target?.url || hasServerKey(current, await this.#client.call("pushServerKey", [])))
          await current.unsubscribe();
      }
    });
  }

  async #compareWithStore(facts: AgentPushStatus) {
    const { target: any, isGone } = await this.#client.call("pushTarget", []);
    const target = any?.kind === "browser" && any.scope === this.#registration.scope ? any : undefined;
    if (target !== undefined) notePushScope(this.#url, target.scope);
    const current = await this.#registration.pushManager.getSubscription().catch(throwSubscribeError);
    const step = decideSubscriptionAction({ ...facts, stored: target?.url, current: current?.endpoint, isGone });
    return { step, target, current };
  }

  /**
   * Subscribes to push and stores the subscription's address. An existing subscription is cancelled first if `replaces`
   * is set, or if it is bound to a key other than the deployment's.
   */
  async #subscribe({ title, navigate, requests }: PushSettings, replaces: boolean): Promise<void> {
    const { pushManager, scope } = this.#registration;
    const key = await this.#client.call("pushServerKey", []);
    const old = await pushManager.getSubscription().catch(throwSubscribeError);
    if (old !== null && (replaces || !hasServerKey(old, key))) await old.unsubscribe().catch(throwSubscribeError);
    const made = await pushManager
      .subscribe({ userVisibleOnly: true, applicationServerKey: Uint8Array.from(key) })
      .catch(throwSubscribeError);
    const url = made.endpoint;
    const p256dh = encodeKey(made.getKey("p256dh"));
    const auth = encodeKey(made.getKey("auth"));
    const target: PushTarget = { kind: "browser", scope, url, p256dh, auth, title, navigate, requests };
    notePushScope(this.#url, scope);
    await this.#client.call("choosePush", [JSON.stringify(target)]);
  }
}

/**
 * @internal Keeps, replaces or ends a service worker registration's push subscription so that it matches the agent's
 *   push target. `isServed` indicates that the service worker opens this agent when a push arrives.
 */
export function syncPushSubscription(
  { client, settings, events }: EndpointInternals,
  registration: ServiceWorkerRegistration,
  isServed: boolean,
): Promise<void> {
  const isRetired = events.state().connection.reason === "retired";
  return new BrowserSubscription(client, settings.url, registration).sync({ isRetired, isServed });
}

/**
 * Runs `action` under the lock that serialises push changes across tabs and the service worker. Without it, one context
 * could cancel a subscription that another is about to store, or store one after the app has disabled push.
 */
export async function withPushLock(action: () => Promise<void>): Promise<void> {
  await (globalThis.navigator?.locks?.request("conclave-push", action) ?? action());
}

const encodeKey = (bytes: ArrayBuffer | null | undefined): string => toBase64url(new Uint8Array(bytes ?? []));

const hasServerKey = ({ options }: PushSubscription, key: Uint8Array): boolean =>
  encodeKey(options.applicationServerKey) === toBase64url(key);

function throwSubscribeError(cause: unknown): never {
  if (isError(cause) && cause.name === "NotAllowedError")
    throw new ConclaveError("permission-denied", "the user has not allowed notifications", { cause });
  throw new ConclaveError("network-unavailable", `the browser failed to subscribe: ${describeError(cause)}`, {
    cause,
    retryable: true,
  });
}
