/**
 * Builds and validates topic names. A *topic* is an ordered list of envelopes at the backend, and its name is one kind
 * byte followed by an identifier, such as a group id (TOPIC-001).
 */
import { ConclaveError } from "../rules/errors.js";
import { fromHex, toHex } from "../rules/util/hex.js";
import { isBytes } from "../rules/util/type_guards.js";
import { PlaintextCommitLogEntrySchema } from "./transport/protobuf.js";
import { decode } from "./transport/wire.js";
import type { Envelope, Topic, TopicInput, Topics } from "./types.js";

/** The valid lengths of a topic's identifier, indexed by the topic's kind byte. */
const IDENTIFIER_BYTES = [[16, 32], [32], [32], [32], [16, 32]];
/**
 * The length of a group id or commit log id that is also a public key. Every envelope on such a topic must be signed
 * with the matching private key.
 */
const SIGNING_KEY_BYTES = 32;
/** The kind byte of key package topics, which do not support paged queries (API-243). */
const KEY_PACKAGE_KIND = 3;
/** The largest sequence id allowed in a cursor (API-286). */
const SEQUENCE_ID_MAX = 2n ** 63n - 1n;

/** Builds topics from identifiers, given as bytes or as hexadecimal text. */
export const topics = {
  /** Returns the topic for a group's messages, given the group's 16-byte or 32-byte id. */
  groupMessages: (groupId: TopicInput): Topic => buildTopic(0, groupId),
  /** Returns the topic for the Welcome messages sent to an installation, given its 32-byte key. */
  welcomes: (installationKey: TopicInput): Topic => buildTopic(1, installationKey),
  /** Returns the topic for an inbox's identity updates, given the inbox's 32-byte id. */
  identityUpdates: (inboxId: TopicInput): Topic => buildTopic(2, inboxId),
  /** Returns the topic for an installation's key packages, given its 32-byte key. */
  keyPackages: (installationKey: TopicInput): Topic => buildTopic(3, installationKey),
  /** Returns the topic for a group's commit log, given the group's 16-byte id or the 32-byte id of its sealed log. */
  commitLog: (id: TopicInput): Topic => buildTopic(4, id),
  /** Returns the binary form of a topic. */
  bytes: (topic: Topic): Uint8Array => fromHex(parseTopic(topic)),
  /**
   * Returns the topic that an envelope will be stored on, or `undefined` if the envelope is malformed and would be
   * rejected.
   */
  of: (envelope: Envelope): Topic | undefined => deriveTopic(envelope),
} as const;

function buildTopic(kind: number, identifier: TopicInput): Topic {
  return parseTopic(`0${kind}${isBytes(identifier) ? toHex(identifier) : identifier}`);
}

/**
 * Normalises a topic to lowercase hexadecimal text.
 *
 * @throws {@link ConclaveError} `invalid-argument` if the input is not a topic.
 */
export function parseTopic(input: TopicInput): Topic {
  const topic = isBytes(input) ? toHex(input) : typeof input === "string" ? input.toLowerCase() : typeof input;
  const lengths = IDENTIFIER_BYTES[Number.parseInt(topic.slice(0, 2), 16)];
  if (lengths?.includes(topic.length / 2 - 1) && /^[0-9a-f]+$/.test(topic)) return topic;
  throw new ConclaveError("invalid-argument", `"${topic}" is not a topic: create one with the \`topics\` helpers`);
}

/** Returns whether the input is a single topic, rather than a cursor or a collection. */
export function isTopicInput(input: unknown): input is TopicInput {
  return typeof input === "string" || isBytes(input);
}

/**
 * Parses one or more topics or cursors into a map from topic to sequence id. A topic that appears more than once gets
 * its lowest cursor (API-242).
 *
 * @throws {@link ConclaveError} `invalid-argument`
 */
export function parseTopics(input: Topics): Map<Topic, bigint> {
  // Untyped callers can pass anything.
  const isObject = typeof input === "object" && input !== null;
  const isSingle = isTopicInput(input) || (isObject && "topic" in input);
  if (!isSingle && !(isObject && Symbol.iterator in input)) {
    throw new ConclaveError("invalid-argument", "`topics` is neither a topic nor an iterable of topics");
  }
  const cursors = new Map<Topic, bigint>();
  for (const one of isSingle ? [input] : input) {
    const isBare = isTopicInput(one);
    const topic = parseTopic(isBare ? one : one?.topic);
    const after = (isBare ? undefined : one.after) ?? 0n;
    if (typeof after !== "bigint" || after < 0n || after > SEQUENCE_ID_MAX) {
      throw new ConclaveError("invalid-argument", `a cursor must be a bigint from 0 to ${SEQUENCE_ID_MAX}`);
    }
    const known = cursors.get(topic);
    if (known === undefined || after < known) cursors.set(topic, after);
  }
  return cursors;
}

/** Returns whether a topic holds key packages. */
export function isKeyPackageTopic(topic: Topic): boolean {
  return topic.startsWith(`0${KEY_PACKAGE_KIND}`);
}

/**
 * Returns whether a topic holds the messages of a group with a 32-byte id, which is the key that they are signed with.
 */
export function isSignedGroupTopic(topic: Topic): boolean {
  return topic.startsWith("00") && topic.length === 2 + 2 * SIGNING_KEY_BYTES;
}

function deriveTopic(envelope: Envelope): Topic | undefined {
  try {
    switch (envelope.kind) {
      case "group-message":
        return topics.groupMessages(readGroupId(envelope.data));
      case "welcome":
      case "welcome-pointer":
        return topics.welcomes(envelope.installationKey);
      case "key-package":
        return topics.keyPackages(readSignatureKey(envelope.keyPackage));
      case "identity-update":
        return topics.identityUpdates(envelope.inboxId);
      case "commit-log-entry": {
        const { groupId } = decode(PlaintextCommitLogEntrySchema, envelope.entry);
        return groupId.length === SIGNING_KEY_BYTES ? undefined : topics.commitLog(groupId);
      }
      case "sealed-commit-log-entry":
        return envelope.commitLogId.length === SIGNING_KEY_BYTES ? topics.commitLog(envelope.commitLogId) : undefined;
    }
  } catch {
    // Expected: a parse error for a malformed envelope, which has no topic.
    return undefined;
  }
}

/** Reads an MLSMessage's group id: the first field of a PublicMessage or PrivateMessage (RFC 9420, section 6). */
function readGroupId(message: Uint8Array): Uint8Array {
  const versionAndFormat = 4;
  return readVector(message, versionAndFormat).content;
}

/** Reads the signature key from a KeyPackage's leaf node (RFC 9420, sections 7.2 and 10). */
function readSignatureKey(keyPackage: Uint8Array): Uint8Array {
  const versionAndSuite = 4;
  const initKey = readVector(keyPackage, versionAndSuite);
  const encryptionKey = readVector(keyPackage, initKey.end);
  return readVector(keyPackage, encryptionKey.end).content;
}

/**
 * Reads the variable-length vector at offset `at`, and returns its content and end offset (RFC 9420, section 2.1.2).
 */
function readVector(bytes: Uint8Array, at: number): { content: Uint8Array; end: number } {
  const first = bytes[at] ?? 0;
  const lengthBytes = 1 << (first >> 6);
  let length = first & 0x3f;
  for (const byte of bytes.subarray(at + 1, at + lengthBytes)) length = length * 256 + byte;
  const start = at + lengthBytes;
  return { content: bytes.subarray(start, start + length), end: start + length };
}
