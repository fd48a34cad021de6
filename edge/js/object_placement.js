// @ts-check
// Creates Durable Objects in the configured location, and rejects a change of jurisdiction.
//
// The same name refers to a different object in each jurisdiction, so a change would silently start an empty
// deployment. To detect this, a new object in a jurisdiction registers with its *twin*: the object of the same name
// outside all jurisdictions.

/** The storage key of the deployment's jurisdiction. Absent if it has none. */
const JURISDICTION_KEY = "conclave.jurisdiction";

/**
 * Wraps a namespace so that every stub uses the given location hint and jurisdiction, because any call may be the one
 * that creates an object.
 * @param {DurableObjectNamespace} namespace
 * @param {DurableObjectLocationHint | undefined} locationHint
 * @param {DurableObjectJurisdiction | undefined} jurisdiction
 */
export function withPlacement(namespace, locationHint, jurisdiction) {
  return {
    getByName: (/** @type {string} */ name) =>
      (jurisdiction ? namespace.jurisdiction(jurisdiction) : namespace).getByName(name, { locationHint }),
  };
}

/**
 * Records `wanted` as the deployment's jurisdiction, unless the object has been used before. Returns the recorded
 * jurisdiction, or "" for none. Runs in the twin (the object of the same name outside all jurisdictions).
 * @param {DurableObjectStorage} storage
 * @param {string} wanted
 * @returns {string}
 */
export function claimJurisdiction({ kv, sql }, wanted) {
  // The runtime's own tables start with an underscore.
  const hasData =
    sql.exec("SELECT 1 FROM sqlite_master WHERE type = 'table' AND name NOT GLOB '_*'").toArray().length > 0;
  if (!hasData && kv.get(JURISDICTION_KEY) === undefined) kv.put(JURISDICTION_KEY, wanted);
  return kv.get(JURISDICTION_KEY) ?? "";
}

/**
 * Whether an object already belongs to the jurisdiction `wanted`, which is "" for none.
 * @param {DurableObjectStorage} storage @param {string} wanted
 */
export function isInJurisdiction({ kv }, wanted) {
  return (kv.get(JURISDICTION_KEY) ?? "") === wanted;
}

/**
 * Records the jurisdiction of a new object. Throws if the deployment was created in another.
 * @param {DurableObjectStorage} storage @param {string} wanted @param {() => Promise<string>} askTwin
 */
export async function recordJurisdiction({ kv }, wanted, askTwin) {
  const actual = kv.get(JURISDICTION_KEY) ?? (await askTwin());
  if (actual !== wanted)
    throw new Error(`CONCLAVE_JURISDICTION is "${wanted}", but the deployment was created with "${actual}"`);
  kv.put(JURISDICTION_KEY, wanted);
}
