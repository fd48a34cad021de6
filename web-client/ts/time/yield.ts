/** A long computation would freeze the page, and hold up network and storage events. These functions let it yield to the event loop. */

/** Yields so that the page can paint and handle input. Avoids timers, which hidden pages throttle. */
export function yieldToPage(): Promise<void> {
  const { scheduler } = globalThis as { scheduler?: { yield?: () => Promise<void> } };
  return scheduler?.yield?.() ?? nextTask();
}

/** After this much work, the page gets a turn. */
const SLICE_MS = 10;

/** Calls `take` with each item, and yields to the page whenever a time slice is used up. `monotonic` is the clock. */
export async function inSlices<T>(items: Iterable<T>, monotonic: () => number, take: (item: T) => void): Promise<void> {
  let since = monotonic();
  for (const item of items) {
    take(item);
    if (monotonic() - since <= SLICE_MS) continue;
    await yieldToPage();
    since = monotonic();
  }
}

/** Like {@link yieldToPage}, but also lets waiting network and storage events run. `scheduler.yield` resumes ahead of them. */
export function nextTask(): Promise<void> {
  // jsdom has no channels. The wasm module calls this function, and would end if it threw.
  // Workerd delivers a channel's message in a microtask, so a loop that yields with one would freeze the whole Worker.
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
