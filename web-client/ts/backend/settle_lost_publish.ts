/**
 * Determines whether envelopes were stored when the response to their publish was lost, by reading their topics
 * (API-224, API-290).
 */
import { toHex } from "../rules/util/hex.js";
import { encodeEnvelope } from "./envelopes.js";
import { isKeyPackageTopic, isSignedGroupTopic, topics } from "./topics.js";
import type { Envelope, Settlement, StoredEnvelope, Topic } from "./types.js";

/** The backend read operations that `settle` needs. */
export interface EnvelopeReader {
  /** Yields every envelope on the given topics, starting after a sequence id chosen by the implementation. */
  query(topics: readonly Topic[]): AsyncIterable<StoredEnvelope>;
  /** Returns the newest envelope of each topic. */
  newest(topics: readonly Topic[]): Promise<ReadonlyMap<Topic, StoredEnvelope>>;
}

/** Looks for each envelope on its topic, and returns whether it was stored, in the same order as `envelopes`. */
export async function settle(envelopes: readonly Envelope[], reader: EnvelopeReader): Promise<Settlement[]> {
  const wanted = envelopes.map((envelope) => ({ topic: topics.of(envelope), bytes: comparisonKey(envelope) }));
  const named = [...new Set(wanted.flatMap(({ topic }) => topic ?? []))];
  const stored = new Map<string, StoredEnvelope>();
  const recordFound = (found: StoredEnvelope) => {
    const bytes = found.envelope === undefined ? undefined : comparisonKey(found.envelope);
    if (bytes !== undefined) stored.set(`${found.meta.topic} ${bytes}`, found);
  };
  for await (const found of reader.query(named.filter((topic) => !isKeyPackageTopic(topic)))) recordFound(found);
  for (const found of (await reader.newest(named.filter(isKeyPackageTopic))).values()) recordFound(found);
  return wanted.map(({ topic, bytes }) => {
    const found = stored.get(`${topic} ${bytes}`);
    if (found !== undefined) return { outcome: "stored", meta: found.meta };
    return { outcome: topic !== undefined && isKeyPackageTopic(topic) ? "unknown" : "not-stored" };
  });
}

/**
 * Returns a key for comparing envelopes, or `undefined` if the envelope contains something that this release does not
 * recognise. The envelope is re-encoded locally, because the backend's encoding may differ.
 */
function comparisonKey(envelope: Envelope): string | undefined {
  try {
    // The backend drops the signature of a message whose group has a 16-byte id.
    const isDropped = envelope.kind === "group-message" && !isSignedGroupTopic(topics.of(envelope) ?? "");
    return toHex(encodeEnvelope(isDropped ? { ...envelope, signature: new Uint8Array() } : envelope));
  } catch {
    // Expected: `encodeEnvelope` throws if the envelope contains something that it does not recognise.
    return undefined;
  }
}
