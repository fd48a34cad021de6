/**
 * Lets a long computation yield to the event loop, so that it does not freeze the page or delay network and storage
 * events.
 */

/** Yields so that the page can paint and handle input. Avoids timers, which hidden pages throttle. */
export function yieldToPage(): Promise<void> {
  const { scheduler } = globalThis as { scheduler?: { yield?: () => Promise<void> } };
  return scheduler?.yield?.() ?? nextTask();
}

/** How long to work before yielding to the page. */
const SLICE_MS = 10;

/**
 * Calls `visit` for each item, yielding to the page whenever a time slice is used up. `monotonic` returns the current
 * time in milliseconds.
 */
export async function forEachYielding<T>(
  items: Iterable<T>,
  monotonic: () => number,
  visit: (item: T) => void,
): Promise<void> {
  let since = monotonic();
  for (const item of items) {
    visit(item);
    if (monotonic() - since <= SLICE_MS) continue;
    await yieldToPage();
    since = monotonic();
  }
}

/**
 * Like {@link yieldToPage}, but also lets pending network and storage events run, whereas `scheduler.yield` resumes
 * ahead of them.
 */
export function nextTask(): Promise<void> {
  // Fall back to a timer in two cases. jsdom has no `MessageChannel`, and throwing here would crash the wasm module,
  // which calls this function. workerd delivers channel messages in a microtask, so a loop that yielded that way would
  // freeze the whole Worker.
  if (typeof MessageChannel !== "function" || "WebSocketPair" in globalThis)
    return new Promise((resolve) => setTimeout(resolve));
  return new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => {
      port1.close();
      resolve();
    };
    port2.postMessage(undefined);
  });
}
