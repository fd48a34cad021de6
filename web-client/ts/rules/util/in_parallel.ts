/** A pool of workers for a list that may be long: a tab may have only so many calls open, and one slow item must not hold up the rest. */

const WORKERS = 8;

/** Calls `work` for each item, for a few at once. If one call rejects, so does the result, and some items may be left out. */
export async function inParallel<T>(items: IterableIterator<T>, work: (item: T) => Promise<unknown>): Promise<void> {
  // All workers share the one iterator, so each item goes to one of them.
  const worker = async (): Promise<void> => {
    for (const item of items) await work(item);
  };
  await Promise.all(Array.from({ length: WORKERS }, worker));
}
