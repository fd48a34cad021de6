/**
 * Threads: what a person sees of an endpoint. A thread has rows with times and statuses, an unread count and pages, and joins the
 * devices of a user. It is right in every tab, and needs no framework.
 *
 * @module threads
 */
import type { Endpoint } from "../endpoint.js";
import type { Live } from "./live.js";
import type { Thread, ThreadAddress, ThreadSummary } from "./types.js";
export { ConclaveError } from "../errors.js";
export type { Live } from "./live.js";
export type * from "./types.js";
/**
 * Lists an endpoint's threads, the newest first, with strangers' requests. The snapshot is `undefined` until the store has been read.
 *
 * The first call of this function or of {@link thread} also resumes the messages that were `waiting` when the agent was last closed.
 *
 * @example
 * ```ts
 * const list = threads(endpoint);
 * list.subscribe(() => console.table(list.get(), ["address", "unread"]));
 * ```
 */
export declare function threads(endpoint: Endpoint): Live<readonly ThreadSummary[] | undefined>;
/**
 * Returns the thread with an agent, a group or a user. It is empty if nobody has written yet.
 *
 * @example
 * ```ts
 * const dana = thread(endpoint, "user:dana@example.org");
 * dana.subscribe(() => console.table(dana.get().rows, ["from", "text", "status"]));
 * await dana.send("Hello");
 * ```
 *
 * @throws {@link client!SendError SendError} `invalid-address`
 */
export declare function thread(endpoint: Endpoint, address: ThreadAddress): Thread;
