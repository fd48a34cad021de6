// Builds signed envelopes for the newest edition of the XMTP API, using Node's Ed25519 implementation.

import { generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { privateMessage, variableLength } from "./envelopes.mjs";

/** Generates a key pair for a signed topic. `id` is the public key, which is also the topic's identifier. */
export function topicKey() {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  return { id: new Uint8Array(publicKey.export({ format: "der", type: "spki" }).subarray(-32)), privateKey };
}

/** @typedef {ReturnType<typeof topicKey>} TopicKey */

/**
 * @param {TopicKey} key @param {string} label @param {number} kind @param {Uint8Array[]} fields @param {number[]} tail
 */
function signFields({ id, privateKey }, label, kind, fields, tail = []) {
  const vectors = [Buffer.from(label), [kind, ...id], ...fields].flatMap(variableLength);
  return new Uint8Array(sign(null, Uint8Array.from([...vectors, ...tail]), privateKey));
}

/**
 * Builds a signed message for the group `key.id`, with `text` as its ciphertext.
 * @param {TopicKey} key @param {string} text
 */
export function signedMessage(key, text) {
  const data = privateMessage(key.id, Buffer.from(text));
  const senderHmac = new Uint8Array(randomBytes(32));
  const signature = signFields(key, "xmtp group message", 0, [data, senderHmac], [1]);
  return { payload: { case: "groupMessage", value: { data, senderHmac, shouldPush: true, signature } } };
}

/**
 * Builds a signed entry with random contents for the commit log `key.id`.
 * @param {TopicKey} key
 */
export function sealedEntry(key) {
  const nonce = new Uint8Array(randomBytes(12));
  const ciphertext = new Uint8Array(randomBytes(40));
  const signature = signFields(key, "xmtp commit log entry", 4, [nonce, ciphertext]);
  return { payload: { case: "sealedCommitLogEntry", value: { commitLogId: key.id, nonce, ciphertext, signature } } };
}
