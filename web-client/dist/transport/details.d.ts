import { type Table } from "../backend/wire.js";
import type { End } from "./status.js";
/** Returns the detail of the message type `name`, if there is one and it decodes. */
export declare function detailOf<Detail>(end: End, name: string, table: Table): Detail | undefined;
/** The milliseconds that a rate limit tells the caller to wait, or `undefined` if no rate limit ended the call. */
export declare function limitDelayOf(end: End): number | undefined;
/** The name of the limit that ended the call. A limit's `ErrorInfo` has no other metadata (RATE-040). */
export declare function limitCategoryOf(end: End): string;
/** Whether the deployment refused the agent's proof, and not the credential. */
export declare function isProofRefused(end: End): boolean;
/** Whether the deployment refused the call because the agent is a retired device. */
export declare function isDeviceRetired(end: End): boolean;
