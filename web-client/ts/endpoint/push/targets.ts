/**
 * Push wakes an agent that is not running, through a browser or a webhook. This has the types of those targets, and checks one in the
 * caller's context. `owner/push/` does the rest.
 */
import { optionCheck } from "../../rules/util/options.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import { BrowserSubscription } from "./browser_subscription.js";
import type { Target } from "../../owner/push/rules/recipient_state.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { isBytes, isUrl } from "../../rules/util/kinds.js";

/** A person's browser. Its service worker must call `handlePush` from `@conclave/client/service-worker`. */
export interface BrowserTarget {
  /** The registration of that service worker. It serves one agent. */
  readonly registration: ServiceWorkerRegistration;
  /** The title of the notification that shows until the post is read, such as "New message". 1 to 256 bytes. */
  readonly title: string;
  /** The page that a click opens, in the registration's origin. It may be relative to its scope. A post adds `#conversation=ADDRESS`. */
  readonly navigate: string | URL;
}

/** A program's webhook. It gets a POST without content for each envelope that needs the program. */
export interface WebhookTarget {
  /** An `https` address in a domain that the deployment's operator allows. */
  readonly url: string | URL;
  /** 16 to 64 random bytes that sign each request as in Standard Webhooks. Without them you cannot check a request. */
  readonly signingKey?: Uint8Array;
}

/** How to enable push. */
export interface PushOptions {
  /**
   * Also notifies a person of a stranger's invitation, at most once in 10 minutes. **Anybody can then wake that person.** The default
   * is `false`. A known user's new device always notifies, and a webhook always gets invitations.
   */
  readonly invitations?: boolean;
}

const checkBrowserTarget = optionCheck<BrowserTarget>({ registration: true, title: true, navigate: true });
const checkWebhookTarget = optionCheck<WebhookTarget>({ url: true, signingKey: true });

/**
 * See `Endpoint.enablePush`.
 *
 * @internal
 */
export async function enablePush(
  client: EndpointClient,
  target: BrowserTarget | WebhookTarget,
  { invitations = false }: PushOptions,
): Promise<void> {
  if (typeof invitations !== "boolean") throw invalidOptions("`invitations` is not a boolean");
  if (!("registration" in Object(target)))
    return client.call("choosePush", [JSON.stringify(webhookOf(target as WebhookTarget))]);
  checkBrowserTarget(target);
  const { registration, title, navigate: relative } = target as BrowserTarget;
  if (typeof registration?.scope !== "string")
    throw invalidOptions("`registration` is not a ServiceWorkerRegistration");
  if (typeof title !== "string") throw invalidOptions("`title` is not a string");
  const navigate = addressOf("navigate", relative, registration.scope);
  if (!navigate.startsWith(addressOf("registration", "/", registration.scope)))
    throw invalidOptions("`navigate` is not in the service worker's origin");
  if (!registration.pushManager)
    throw new ConclaveError(
      "unimplemented",
      "this browser has no Web Push here. On iOS, add the app to the Home Screen",
    );
  return new BrowserSubscription(client, registration).enable({ title, navigate, requests: invitations });
}

function webhookOf(target: WebhookTarget): Target {
  checkWebhookTarget(target);
  const { url, signingKey } = target ?? {};
  if (signingKey !== undefined && !(isBytes(signingKey) && signingKey.length >= 16 && signingKey.length <= 64))
    throw invalidOptions("`signingKey` is not a Uint8Array of 16 to 64 bytes");
  return { kind: "webhook", url: addressOf("url", url), signingKey: signingKey && toBase64url(signingKey) };
}

function addressOf(option: string, address: unknown, base?: string): string {
  try {
    if (typeof address === "string" || isUrl(address)) return new URL(String(address), base).href;
  } catch {
    // Expected: the TypeError of `URL`. It would show the address, which may contain a secret.
  }
  throw invalidOptions(`\`${option}\` is not an address`);
}
