// Signs records without an endpoint, by changing a genuine record and signing it again with its members' keys.

/** @import { KeyObject } from "node:crypto" */
import { createHash, createPrivateKey, sign } from "node:crypto";

/** @typedef {{ payload: string, signatures: { protected: string, signature: string }[] }} SignedMessage */

const PKCS8_PREFIX = Buffer.from("302e020100300506032b657004220420", "hex");

/** @param {Buffer} bytes */
export const encode = (bytes) => bytes.toString("base64url");
/** @param {string} text */
export const decode = (text) => Buffer.from(text, "base64url");
/** @param {string} id */
export const idToBytes = (id) => decode(id.slice(4));
/** @param {Buffer} seed */
export const keyFromSeed = (seed) =>
  createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, seed]), format: "der", type: "pkcs8" });

/** @param {unknown} value */
const json = (value) => Buffer.from(JSON.stringify(value));
/** @param {string} artifact @param {...Buffer} parts */
const digest = (artifact, ...parts) =>
  createHash("sha256").update(`org.social-harness/client/v2/${artifact}\0`).update(Buffer.concat(parts)).digest();

/**
 * Returns the protocol's hash of `value`, whose keys must be in canonical order.
 * @param {string} prefix @param {string} artifact @param {unknown} value
 */
export const hash = (prefix, artifact, value) => prefix + encode(digest(artifact, json(value)));

/**
 * Returns a function that signs a member's statement again with the given `fields` replaced.
 * @param {SignedMessage} message @param {Map<string, KeyObject>} keys @returns {(fields: object) => SignedMessage}
 */
export function makeSigner({ payload, signatures: [header] }, keys) {
  const claims = JSON.parse(decode(payload).toString());
  const statement = JSON.parse(decode(claims.body).toString());
  const key = /** @type {KeyObject} */ (keys.get(claims.senderAgentId));
  return (fields) => {
    const body = json({ ...statement, ...fields });
    const id = digest("evidence-message-id", idToBytes(claims.senderAgentId), body).subarray(0, 16);
    const signed = encode(json({ ...claims, body: encode(body), messageId: `msg_${encode(id)}` }));
    const signature = encode(sign(null, Buffer.from(`${header.protected}.${signed}`), key));
    return { payload: signed, signatures: [{ ...header, signature }] };
  };
}

/**
 * Returns a copy of a record's core with another post and predecessor, and the new record's hash. Object spread
 * preserves key order, so the JSON stays canonical.
 * @param {any} recordCore @param {object} post @param {string | null} previousRecordHash
 */
export function changeRecord(recordCore, post, previousRecordHash) {
  const postIntent = { ...recordCore.action.postIntent, ...post };
  const postIntentHash = hash("pit_", "post-intent", postIntent);
  const action = { ...recordCore.action, postIntent, postIntentHash, previousRecordHash };
  const actionHash = hash("ach_", "action", action);
  const core = { ...recordCore, action, actionHash };
  return { core, postIntentHash, actionHash, recordHash: hash("rch_", "record", core) };
}
