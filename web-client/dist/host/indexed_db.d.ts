import type { Database, Decide } from "./host.js";
/**
 * Ends this context's use of a store's databases before it returns. An open transaction of a suspended page would block the next
 * owner, and an open connection would let the old endpoint write again when the page resumes.
 */
export declare function abandon(store: string): void;
/** Whether the browser can put `value` into IndexedDB from this context. Stores nothing. */
export declare function canStore(value: unknown): Promise<boolean>;
/** `Databases.upgrade`, and with only a name `Databases.existing`. */
export declare function open(
  name: string,
  version?: number,
  tables?: readonly string[],
  decide?: Decide,
): Promise<Database | undefined>;
/** See `Host.remove`. */
export declare function remove(name: string): Promise<void>;
