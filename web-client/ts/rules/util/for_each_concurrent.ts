/**
 * Processes a possibly long list with bounded concurrency. A tab may have only a limited number of calls in flight, and
 * one slow item must not hold up the rest.
 */

const WORKERS = 8;

/**
 * Calls `work` for each item, running a few calls concurrently. Rejects if any call rejects, in which case some items
 * may not be processed.
 */
export async function forEachConcurrent<T>(
  items: IterableIterator<T>,
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  // The workers share a single iterator, so each item is processed only once.
  const worker = async (): Promise<void> => {
    for (const item of items) await work(item);
  };
  await Promise.all(Array.from({ length: WORKERS }, worker));
}
