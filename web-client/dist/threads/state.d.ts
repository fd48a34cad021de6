/** The state of a thread that has not been read. */
import type { ThreadState } from "./types.js";
export declare const LOADING: ThreadState;
