import type { Connection } from "../transport/connection.js";
/** Reports now and then once a day, until the signal aborts. */
export declare function reportOpened(connection: Connection, signal: AbortSignal): Promise<void>;
