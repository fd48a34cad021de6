import type { Host } from "../host/host.js";
/** Adds the store to the error `name-taken`. The usual cause is that the agent was opened with another store before. */
export declare function withStoreNamed(error: unknown, name: string, host: Host, store: string): unknown;
