/**
 * A stream of values to read with `for await` or `next()`. Equivalent to `AsyncIterableIterator<T, undefined>`, which
 * requires TypeScript 5.6 or later.
 */
export interface AsyncReader<T> extends AsyncIterator<T, undefined> {
  /** Returns this reader. */
  [Symbol.asyncIterator](): AsyncReader<T>;
}
