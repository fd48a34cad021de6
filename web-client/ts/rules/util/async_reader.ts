/**
 * Values to read with `for await` or with `next()`. The same as `AsyncIterableIterator<T, undefined>`, which TypeScript
 * understands only from version 5.6.
 */
export interface AsyncReader<T> extends AsyncIterator<T, undefined> {
  /** Returns this reader. */
  [Symbol.asyncIterator](): AsyncReader<T>;
}
