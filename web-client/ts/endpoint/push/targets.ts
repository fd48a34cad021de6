/**
 * Defines the push targets (a browser or a webhook) through which an agent that is not running can be woken, and
 * validates a target in the caller's context. The rest is in `owner/push/`.
 */
import { createOptionCheck } from "../../rules/util/options.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import { BrowserSubscription } from "./browser_subscription.js";
import type { PushTarget } from "../../owner/push/rules/recipient_state.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { isBytes, isUrl } from "../../rules/util/type_guards.js";

/**
 * A push target that notifies a user in their browser. The service worker must call `handlePush` from
 * `@conclave/client/service-worker`.
 */
export interface BrowserTarget {
  /** The registration of the service worker that handles the pushes. A registration can serve only one agent. */
  readonly registration: ServiceWorkerRegistration;
  /**
   * The title of the placeholder notification that is shown until the service worker has fetched the post, such as "New
   * message". Must be 1 to 256 bytes long.
   */
  readonly title: string;
  /**
   * The URL that opens when the notification is clicked. It must be in the registration's origin, and may be relative
   * to the registration's scope. For a post's notification, `#conversation=ADDRESS` is appended.
   */
  readonly navigate: string | URL;
}

/**
 * A push target that wakes a program through a webhook. The webhook receives a POST request, without any message
 * content, for each envelope that needs the program's attention.
 */
export interface WebhookTarget {
  /** The webhook's `https` URL, which must be in a domain that the deployment's operator allows. */
  readonly url: string | URL;
  /**
   * A secret of 16 to 64 random bytes with which each request is signed, as specified by Standard Webhooks. Without it,
   * you cannot authenticate the requests.
   */
  readonly signingKey?: Uint8Array;
}

/** Options for `Endpoint.enablePush`. */
export interface PushOptions {
  /**
   * Whether to also notify the user of invitations from strangers, at most once every 10 minutes. **Anyone can then
   * send that user a notification.** The default is `false`. A known user's new device always triggers a notification,
   * and a webhook always receives invitations.
   */
  readonly invitations?: boolean;
}

const checkBrowserTarget = createOptionCheck<BrowserTarget>({ registration: true, title: true, navigate: true });
const checkWebhookTarget = createOptionCheck<WebhookTarget>({ url: true, signingKey: true });

/**
 * Implements `Endpoint.enablePush`.
 *
 * @internal
 */
export async function enablePush(
  client: EndpointClient,
  url: string,
  target: BrowserTarget | WebhookTarget,
  { invitations = false }: PushOptions,
): Promise<void> {
  if (typeof invitations !== "boolean") throw invalidOptionsError("`invitations` is not a boolean");
  if (!("registration" in Object(target)))
    return client.call("choosePush", [JSON.stringify(parseWebhookTarget(target as WebhookTarget))]);
  checkBrowserTarget(target);
  const { registration, title, navigate: relative } = target as BrowserTarget;
  if (typeof registration?.scope !== "string")
    throw invalidOptionsError("`registration` is not a ServiceWorkerRegistration");
  if (typeof title !== "string") throw invalidOptionsError("`title` is not a string");
  const navigate = parseUrlOption("navigate", relative, registration.scope);
  if (!navigate.startsWith(parseUrlOption("registration", "/", registration.scope)))
    throw invalidOptionsError("`navigate` is not in the service worker's origin");
  if (!registration.pushManager)
    throw new ConclaveError(
      "unimplemented",
      "Web Push is not available in this browser context. On iOS, add the app to the Home Screen",
    );
  return new BrowserSubscription(client, url, registration).enable({ title, navigate, requests: invitations });
}

function parseWebhookTarget(target: WebhookTarget): PushTarget {
  checkWebhookTarget(target);
  const { url, signingKey } = target ?? {};
  if (signingKey !== undefined && !(isBytes(signingKey) && signingKey.length >= 16 && signingKey.length <= 64))
    throw invalidOptionsError("`signingKey` is not a Uint8Array of 16 to 64 bytes");
  return { kind: "webhook", url: parseUrlOption("url", url), signingKey: signingKey && toBase64url(signingKey) };
}

function parseUrlOption(option: string, address: unknown, base?: string): string {
  try {
    if (typeof address === "string" || isUrl(address)) return new URL(String(address), base).href;
  } catch {
    // Expected: a TypeError from `URL`. It is not rethrown, because it includes the address, which may contain a
    // secret.
  }
  throw invalidOptionsError(`\`${option}\` is not a valid URL`);
}
