/** The unary RPCs of the Backend API: each one's path and messages. */
import type { Rpc } from "./calls.js";
export declare const GET_CONFIGURATION: Rpc;
export declare const PUBLISH: Rpc;
export declare const QUERY: Rpc;
export declare const QUERY_NEWEST: Rpc;
export declare const GET_INBOX_IDS: Rpc;
export declare const VERIFY: Rpc;
