/**
 * The page's selected conversation, which is kept in the URL fragment, and the one choice that may be waiting for an
 * address. Both belong to the page rather than to a component, so that a choice made anywhere cancels an earlier one.
 * The fragment's format matches the links that `notifications/tray.ts` creates.
 */
import type { Address } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";

const NAVIGATION_EVENTS = ["popstate", "hashchange"];

/** The choice whose address is still being looked up. */
let pending: AbortController | undefined;

export const selectedAddress = (): Address | undefined =>
  (new URLSearchParams(location.hash.slice(1)).get("conversation") || undefined) as Address | undefined;

/**
 * Selects a conversation and cancels the pending choice. Assigning to `location.hash` would report the change only in a
 * later task, and would scroll the page to the top when the selection is cleared.
 */
export function select(address: Address | undefined, method: "pushState" | "replaceState" = "pushState"): void {
  pending?.abort();
  if (address === selectedAddress()) return;
  const oldURL = location.href;
  const url = new URL(oldURL);
  url.hash = address === undefined ? "" : `conversation=${encodeURIComponent(address)}`;
  history[method](null, "", url);
  dispatchEvent(new HashChangeEvent("hashchange", { oldURL, newURL: url.href }));
}

/** Returns the page's URL, ignoring the empty fragment that a click on `<a href="#">` adds. */
const currentUrl = (): string | undefined => globalThis.location?.href.replace(/#$/, "");

/**
 * Makes a choice whose address must be looked up first, and passes the result of `find` to `show`. If the user makes
 * another choice or navigates in the meantime, it resolves at once, and the lookup's result or error is discarded.
 */
export async function chooseAfter<T>(find: () => Promise<T>, show: (found: T) => void): Promise<void> {
  pending?.abort();
  const choice = (pending = new AbortController());
  let startUrl = currentUrl();
  // The click that makes the choice may also take the router to the page that shows the chat.
  queueMicrotask(() => (startUrl = currentUrl()));
  // A router navigates without an event, so this is also checked when the lookup ends.
  const isCancelled = (): boolean => {
    if (currentUrl() !== startUrl) choice.abort();
    return choice.signal.aborted;
  };
  for (const type of NAVIGATION_EVENTS) addEventListener(type, isCancelled);
  try {
    const found = await abortable(find(), choice.signal);
    if (isCancelled()) return;
    pending = undefined;
    show(found);
  } catch (thrown) {
    if (!isCancelled()) throw thrown;
  } finally {
    for (const type of NAVIGATION_EVENTS) removeEventListener(type, isCancelled);
  }
}
