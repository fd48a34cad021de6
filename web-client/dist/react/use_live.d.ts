import type { Live } from "../threads/live.js";
/** Returns the latest snapshot, and `initial` on a server or without a value. Both arguments must stay the same between renders. */
export declare function useLive<T>(live: Live<T> | undefined, initial: T): T;
