// Builds test envelopes and their topics.

/** @import { Envelope } from "./messages.js" */
import { createHash, randomBytes } from "node:crypto";
import { encode } from "./wire.mjs";

const APPLICATION = 1;
const COMMIT = 3;

/** Returns a random 16-byte group id. */
export function groupId() {
  return new Uint8Array(randomBytes(16));
}

/** Returns a random 32-byte installation key. */
export function installationKey() {
  return new Uint8Array(randomBytes(32));
}

/**
 * Returns the topic for a group's messages, which is the kind byte 0 followed by the group id.
 * @param {Uint8Array} group
 */
export function groupTopic(group) {
  return { topic: new Uint8Array([0, ...group]) };
}

/**
 * Returns the topic for an installation's Welcome messages, which is the kind byte 1 followed by the key.
 * @param {Uint8Array} key
 */
export function welcomeTopic(key) {
  return { topic: new Uint8Array([1, ...key]) };
}

/**
 * Returns the topic for a group's commit log, which is the kind byte 4 followed by the group id.
 * @param {Uint8Array} group
 */
export function commitLogTopic(group) {
  return { topic: new Uint8Array([4, ...group]) };
}

/**
 * Encodes `bytes` as a variable-length vector (RFC 9420, section 2.1.2).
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
 * Returns a serialized MLSMessage that contains a PrivateMessage for the group.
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
  // A ciphertext can be megabytes long, and spreading it into an array is a hundred times slower than this copy.
  const message = new Uint8Array(header.length + ciphertext.length);
  message.set(header);
  message.set(ciphertext, header.length);
  return message;
}

/**
 * Builds a group message envelope whose ciphertext is `text`.
 * @param {Uint8Array} group @param {string} text
 */
export function groupMessage(group, text, { contentType = APPLICATION } = {}) {
  const data = privateMessage(group, new TextEncoder().encode(text), contentType);
  return { payload: { case: "groupMessage", value: { data } } };
}

/**
 * Builds a group message whose encoded envelope is exactly `bytes` long. `bytes` must be at least 100.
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
 * Builds an MLS commit for the group. Commits are the only group messages that are never deleted.
 * @param {Uint8Array} group @param {string} text
 */
export function commit(group, text) {
  return groupMessage(group, text, { contentType: COMMIT });
}

/**
 * Builds a Welcome message envelope for the installation with the given key.
 * @param {Uint8Array} key @param {string} text
 */
export function welcome(key, text) {
  const v1 = { installationKey: key, data: new TextEncoder().encode(text) };
  return { payload: { case: "welcomeMessage", value: { version: { case: "v1", value: v1 } } } };
}

/**
 * Builds an envelope with an entry for the group's commit log.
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
 * Returns the SHA-256 hash of an envelope as this client encodes it. This matches the backend's hash as long as the
 * encoding is canonical.
 * @param {Envelope} envelope
 */
export function hashOf(envelope) {
  return new Uint8Array(createHash("sha256").update(encode("xmtp.backend.v1.ClientEnvelope", envelope)).digest());
}

/**
 * Returns the ciphertext of a stored group message, decoded as text.
 * @param {{ envelope: { payload: { value: { data: Uint8Array } } } }} serverEnvelope
 */
export function textOf(serverEnvelope) {
  const { data } = serverEnvelope.envelope.payload.value;
  const afterFixedFields = 5 + 16 + 8 + 1 + 1 + 1;
  const prefix = data[afterFixedFields] >> 6;
  return new TextDecoder().decode(data.slice(afterFixedFields + [1, 2, 4][prefix]));
}
