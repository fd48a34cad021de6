import type { StartThreads } from "./pool.js";
/** The name that tells the package's worker script to verify records. */
export declare const CHECKER_NAME = "conclave-checker";
/** Starts one worker for each core. Call it only in the package's own worker, after the module has loaded. */
export declare const startCheckers: StartThreads;
/** Answers the messages of {@link startCheckers} in order: first the module, then batches. `null` reports a failure. */
export declare function serveChecks(): void;
