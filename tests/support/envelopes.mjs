// Builds test envelopes and their topics.

/** @import { Envelope } from "./messages.js" */
import { createHash, randomBytes } from "node:crypto";
import { encode } from "./wire.mjs";

const APPLICATION = 1;
const COMMIT = 3;

/** A fresh 16-byte group id. */
export function groupId() {
  return new Uint8Array(randomBytes(16));
}

/** A fresh 32-byte installation key. */
export function installationKey() {
  return new Uint8Array(randomBytes(32));
}

/**
 * The topic of a group's messages: kind 0 and the group id.
 * @param {Uint8Array} group
 */
export function groupTopic(group) {
  return { topic: new Uint8Array([0, ...group]) };
}

/**
 * The topic of an installation's Welcomes: kind 1 and the key.
 * @param {Uint8Array} key
 */
export function welcomeTopic(key) {
  return { topic: new Uint8Array([1, ...key]) };
}

/**
 * The topic of a group's commit log: kind 4 and the group id.
 * @param {Uint8Array} group
 */
export function commitLogTopic(group) {
  return { topic: new Uint8Array([4, ...group]) };
}

/**
 * The bytes of a variable-length vector (RFC 9420, section 2.1.2).
 * @param {Uint8Array | number[]} bytes
 */
export function variableLength(bytes) {
  return [...lengthPrefix(bytes.length), ...bytes];
}

/** @param {number} length */
function lengthPrefix(length) {
  if (length < 1 << 6) return [length];
  if (length < 1 << 14) return [0x40 | (length >> 8), length & 0xff];
  return [0x80 | (length >>> 24), (length >> 16) & 0xff, (length >> 8) & 0xff, length & 0xff];
}

/**
 * A serialized MLSMessage holding a PrivateMessage of the group.
 * @param {Uint8Array} group @param {Uint8Array | number[]} ciphertext
 */
export function privateMessage(group, ciphertext, contentType = APPLICATION) {
  const header = [
    0,
    1, // MLS 1.0
    0,
    2, // PrivateMessage
    ...variableLength(group),
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    0, // epoch
    contentType,
    ...variableLength([]), // authenticated data
    ...variableLength([]), // encrypted sender data
    ...lengthPrefix(ciphertext.length),
  ];
  // A ciphertext can have megabytes. Spreading them into an array takes a hundred times as long as this copy.
  const message = new Uint8Array(header.length + ciphertext.length);
  message.set(header);
  message.set(ciphertext, header.length);
  return message;
}

/**
 * A group message whose ciphertext is `text`.
 * @param {Uint8Array} group @param {string} text
 */
export function groupMessage(group, text, { contentType = APPLICATION } = {}) {
  const data = privateMessage(group, new TextEncoder().encode(text), contentType);
  return { payload: { case: "groupMessage", value: { data } } };
}

/**
 * A group message whose envelope is exactly `bytes` long. The minimum is 100.
 * @param {number} bytes
 */
export function groupMessageOfSize(bytes, group = groupId()) {
  /** @param {number} characters */
  const make = (characters) => groupMessage(group, "x".repeat(characters));
  /** @param {Envelope} envelope */
  const length = (envelope) => encode("xmtp.backend.v1.ClientEnvelope", envelope).length;
  const guess = bytes - 80;
  const envelope = make(guess + bytes - length(make(guess)));
  if (length(envelope) !== bytes) throw new Error(`no envelope has ${bytes} bytes, or its lengths take another form`);
  return envelope;
}

/**
 * A commit of the group: the only group message that is never deleted.
 * @param {Uint8Array} group @param {string} text
 */
export function commit(group, text) {
  return groupMessage(group, text, { contentType: COMMIT });
}

/**
 * A Welcome for the installation.
 * @param {Uint8Array} key @param {string} text
 */
export function welcome(key, text) {
  const v1 = { installationKey: key, data: new TextEncoder().encode(text) };
  return { payload: { case: "welcomeMessage", value: { version: { case: "v1", value: v1 } } } };
}

/**
 * An entry of the group's commit log.
 * @param {Uint8Array} group @param {bigint} commitSequenceId
 */
export function commitLogEntry(group, commitSequenceId) {
  const serializedCommitLogEntry = encode("xmtp.mls.message_contents.PlaintextCommitLogEntry", {
    groupId: group,
    commitSequenceId,
  });
  return { payload: { case: "commitLogEntry", value: { serializedCommitLogEntry } } };
}

/**
 * SHA-256 of the bytes this client encodes an envelope to: equals the backend's for a canonical encoder.
 * @param {Envelope} envelope
 */
export function hashOf(envelope) {
  return new Uint8Array(createHash("sha256").update(encode("xmtp.backend.v1.ClientEnvelope", envelope)).digest());
}

/**
 * The ciphertext of a stored group message, as text.
 * @param {{ envelope: { payload: { value: { data: Uint8Array } } } }} serverEnvelope
 */
export function textOf(serverEnvelope) {
  const { data } = serverEnvelope.envelope.payload.value;
  const afterFixedFields = 5 + 16 + 8 + 1 + 1 + 1;
  const prefix = data[afterFixedFields] >> 6;
  return new TextDecoder().decode(data.slice(afterFixedFields + [1, 2, 4][prefix]));
}
