/** The quota of each sender for the copies that a device keeps, and for the answers that it sends by itself. Does no I/O. */
import { canonicalBytes } from "../content/canonical.js";
import type { Content } from "../types.js";
import { payloadIn } from "./message.js";

/** What a user or a program has caused since its quota was last granted. */
export interface Usage {
  readonly bytes: number;
  /** The threads that it has begun. */
  readonly threads: number;
}

/** A stranger's is small, or a few of them could fill the store. */
export const QUOTAS = {
  known: { bytes: 32 << 20, threads: 256 },
  stranger: { bytes: 1 << 20, threads: 32 },
} as const satisfies Record<string, Usage>;

/** What a copy takes beside its content, in keys and indexes. */
const OVERHEAD_BYTES = { message: 512, parent: 256 };

const bytesOf = (message: Content): number =>
  canonicalBytes(message).length + OVERHEAD_BYTES.message + OVERHEAD_BYTES.parent * payloadIn(message).parents.length;

/** What the copies of these messages cost. */
export const usageOf = (messages: readonly Content[], isNewThread: boolean): Usage => ({
  bytes: messages.reduce((sum, message) => sum + bytesOf(message), 0),
  threads: isNewThread ? 1 : 0,
});
