import type { Envelope, Settlement, StoredEnvelope, Topic } from "./types.js";
/** The reads that `settle` needs. */
export interface Reads {
  /** Every envelope of topics after a sequence id. */
  query(topics: readonly Topic[]): AsyncIterable<StoredEnvelope>;
  /** The newest envelope of each topic. */
  newest(topics: readonly Topic[]): Promise<ReadonlyMap<Topic, StoredEnvelope>>;
}
/** Returns the outcome for each envelope, in order. */
export declare function settle(envelopes: readonly Envelope[], reads: Reads): Promise<Settlement[]>;
