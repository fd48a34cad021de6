/** A promise with the functions that settle it. `Promise.withResolvers` does the same, but only since 2024. */
export declare class Deferred<T = void> {
  resolve: (value: T) => void;
  reject: (reason: unknown) => void;
  readonly promise: Promise<T>;
  constructor();
}
