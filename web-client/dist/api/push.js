/** Checks a target for pushes, and subscribes a browser. It runs in the caller's context; `owner/push/` does the rest. */
import { PushError } from "../errors.js";
import { toBase64url } from "../util/base64url.js";
import { describeError } from "../util/foreign_error.js";
import { isBytes, isError, isUrl } from "../util/kinds.js";
import { checkOptions } from "./options.js";
/**
 * See `Endpoint.enablePush`.
 *
 * @internal
 */
export async function enablePush(client, target, { requests = false }) {
  const enable = (checked) => client.request("choosePush", [JSON.stringify(checked)]);
  if (typeof requests !== "boolean") throw invalid("`requests` is not a boolean");
  if (!("registration" in Object(target))) return enable(webhookOf(target));
  checkOptions.browserTarget(target);
  const { registration, title, navigate: relative } = target;
  if (typeof registration?.scope !== "string") throw invalid("`registration` is not a ServiceWorkerRegistration");
  if (typeof title !== "string") throw invalid("`title` is not a string");
  const navigate = addressOf("navigate", relative, registration.scope);
  if (!navigate.startsWith(addressOf("registration", "/", registration.scope)))
    throw invalid("`navigate` is not in the service worker's origin");
  if (!registration.pushManager)
    throw new PushError(
      "push-unavailable",
      "this browser has no Web Push here. On iOS, add the app to the Home Screen",
    );
  const key = await client.request("pushServerKey", []);
  const subscribe = async (isGone) =>
    enable({ kind: "browser", ...(await subscriptionOf(registration, key, isGone)), title, navigate, requests });
  await subscribe(false).catch((thrown) =>
    thrown instanceof PushError && thrown.code === "target-gone" ? subscribe(true) : Promise.reject(thrown),
  );
}
function webhookOf(target) {
  checkOptions.webhookTarget(target);
  const { url, signingKey } = target ?? {};
  if (signingKey !== undefined && !(isBytes(signingKey) && signingKey.length >= 16 && signingKey.length <= 64))
    throw invalid("`signingKey` is not a Uint8Array of 16 to 64 bytes");
  return { kind: "webhook", url: addressOf("url", url), signingKey: signingKey && toBase64url(signingKey) };
}
function addressOf(option, address, base) {
  try {
    if (typeof address === "string" || isUrl(address)) return new URL(String(address), base).href;
  } catch {
    // The error of `URL` would show the address, which may contain a secret.
  }
  throw invalid(`\`${option}\` is not an address`);
}
/** Returns the browser's subscription for the deployment's key. Replaces one that is gone, or that is bound to another key. */
async function subscriptionOf({ pushManager }, key, isGone) {
  try {
    const old = await pushManager.getSubscription();
    if (isGone || textOf(old?.options.applicationServerKey) !== toBase64url(key)) await old?.unsubscribe();
    const made = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: Uint8Array.from(key) });
    return { url: made.endpoint, p256dh: textOf(made.getKey("p256dh")), auth: textOf(made.getKey("auth")) };
  } catch (cause) {
    if (isError(cause) && cause.name === "NotAllowedError")
      throw new PushError("permission-denied", "the user has not allowed notifications", { cause });
    throw new PushError("subscription-failed", `the browser can not subscribe: ${describeError(cause)}`, {
      cause,
      retryable: true,
    });
  }
}
const textOf = (bytes) => toBase64url(new Uint8Array(bytes ?? []));
const invalid = (message) => new PushError("invalid-options", message);
