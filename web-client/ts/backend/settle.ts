/**
 * When the answer to a publish is lost, the caller does not know whether its envelopes were stored. This reads their topics to find
 * out (API-224, API-290).
 */
import { hexOf } from "../rules/util/hex.js";
import { encodeEnvelope } from "./envelopes.js";
import { isKeyPackageTopic, isSignedGroupTopic, topics } from "./topics.js";
import type { Envelope, Settlement, StoredEnvelope, Topic } from "./types.js";

/** The reads that `settle` needs. */
export interface Reads {
  /** Every envelope of topics after a sequence id. */
  query(topics: readonly Topic[]): AsyncIterable<StoredEnvelope>;
  /** The newest envelope of each topic. */
  newest(topics: readonly Topic[]): Promise<ReadonlyMap<Topic, StoredEnvelope>>;
}

/** Returns the outcome for each envelope, in order. */
export async function settle(envelopes: readonly Envelope[], reads: Reads): Promise<Settlement[]> {
  const wanted = envelopes.map((envelope) => ({ topic: topics.of(envelope), bytes: keyOf(envelope) }));
  const named = [...new Set(wanted.flatMap(({ topic }) => topic ?? []))];
  const stored = new Map<string, StoredEnvelope>();
  const see = (found: StoredEnvelope) => {
    const bytes = found.envelope === undefined ? undefined : keyOf(found.envelope);
    if (bytes !== undefined) stored.set(`${found.meta.topic} ${bytes}`, found);
  };
  for await (const found of reads.query(named.filter((topic) => !isKeyPackageTopic(topic)))) see(found);
  for (const found of (await reads.newest(named.filter(isKeyPackageTopic))).values()) see(found);
  return wanted.map(({ topic, bytes }) => {
    const found = stored.get(`${topic} ${bytes}`);
    if (found !== undefined) return { outcome: "stored", meta: found.meta };
    return { outcome: topic !== undefined && isKeyPackageTopic(topic) ? "unknown" : "not-stored" };
  });
}

/**
 * Returns a key for comparing envelopes. Re-encodes the envelope, because the backend's encoding may differ. Returns
 * `undefined` if it has parts that this release does not know.
 */
function keyOf(envelope: Envelope): string | undefined {
  try {
    // The backend drops the signature of a message whose group has a 16-byte id.
    const isDropped = envelope.kind === "group-message" && !isSignedGroupTopic(topics.of(envelope) ?? "");
    return hexOf(encodeEnvelope(isDropped ? { ...envelope, signature: new Uint8Array() } : envelope));
  } catch {
    // Expected: the error of `encodeEnvelope` for a part that it does not know.
    return undefined;
  }
}
