/** The pause before the next attempt. It is random, because two attempts at once can both fail. */
export declare const retryPause: () => Promise<void>;
/**
 * Takes the lock of the store in `file` and returns its release function. Returns `undefined` if the lock is taken.
 *
 * @throws {@link StoreError}
 */
export declare function tryLock(file: string): (() => void) | undefined;
