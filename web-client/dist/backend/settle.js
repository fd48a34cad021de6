/** Finds out whether envelopes were stored after a publish with an unknown outcome (API-224, API-290). */
import { clientEnvelope } from "./tables.js";
import { isKeyPackageTopic, isSignedGroupTopic, topics } from "./topics.js";
import { encode, hexOf } from "./wire.js";
/** Returns the outcome for each envelope, in order. */
export async function settle(envelopes, reads) {
  const wanted = envelopes.map((envelope) => ({ topic: topics.of(envelope), bytes: keyOf(envelope) }));
  const named = [...new Set(wanted.flatMap(({ topic }) => topic ?? []))];
  const stored = new Map();
  const see = (found) => {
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
function keyOf(envelope) {
  try {
    // The backend drops the signature of a message whose group has a 16-byte id.
    const isDropped = envelope.kind === "group-message" && !isSignedGroupTopic(topics.of(envelope) ?? "");
    return hexOf(encode(clientEnvelope, isDropped ? { ...envelope, signature: undefined } : envelope));
  } catch {
    return undefined;
  }
}
