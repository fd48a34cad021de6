// An independent implementation of private topics and invitations (docs/decisions/0023), which shares no code with the
// engine. In this file, an agent is the object that `registerAgent` returns.

/** @import { Agent, Card } from "./agents.mjs" */
/** @import { Envelope } from "./messages.js" */
import { createCipheriv, createDecipheriv, createHash, createHmac, hkdfSync, randomBytes, sign } from "node:crypto";
import { ed25519, x25519 } from "@noble/curves/ed25519.js";
import { cardClaims, invitationTopic } from "./agents.mjs";
import { connect } from "./clients.mjs";
import { groupTopic, privateMessage } from "./envelopes.mjs";

/** @typedef {{ name: string, idBytes: Uint8Array, key: Uint8Array, card: Card }} Member The public data of an agent. */
/** @typedef {Pick<Member, "idBytes" | "card">} Named An `Agent` or a `Member`. */
/**
 * @typedef {{ signer: Agent, sender?: Named, members?: Named[], secret?: Uint8Array }} Invitation An invitation that is
 *   signed by `signer` and claims to come from `sender`.
 */
/** @typedef {string | Uint8Array | number[]} Part */

const CIPHER = "chacha20-poly1305";
const FRAME_PREFIX_BYTES = 32;
/** The epoch that `privateMessage` writes. */
const NO_EPOCH = new Uint8Array(8);
const PUBLISH_ENVELOPES_MAX = 32;

/** @param {...Part} parts */
const concatBytes = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));
/** @param {string} name */
const domain = (name) => `conclave/v1/${name}\0`;
/** @param {Uint8Array} key @param {...Part} parts */
const hmac = (key, ...parts) =>
  createHmac("sha256", key)
    .update(concatBytes(...parts))
    .digest();
/** @param {Uint8Array} material @param {...Part} info */
const hkdf = (material, ...info) => Buffer.from(hkdfSync("sha256", material, "", concatBytes(...info), 32));
/** @param {...Part} parts */
export const sha256 = (...parts) =>
  createHash("sha256")
    .update(concatBytes(...parts))
    .digest();

/**
 * Extracts an agent's public data from its agent card.
 * @param {Card} card @returns {Member}
 */
export function memberFromCard(card) {
  const { agentId, agentName, publicKey } = cardClaims(card);
  return {
    name: agentName,
    idBytes: Buffer.from(agentId.slice(4), "base64url"),
    key: Buffer.from(publicKey.x, "base64url"),
    card,
  };
}

/**
 * Looks up `name` in the Registry, and returns that agent's public data.
 * @param {string} url @param {string} name
 */
export async function lookUp(url, name) {
  const { agentCard } = await connect(url).registry.lookup({ by: { case: "agentName", value: name } });
  return memberFromCard(JSON.parse(Buffer.from(agentCard).toString()));
}

/**
 * Returns `members` sorted by agent id, which is the order used in a conversation's membership.
 * @param {Named[]} members
 */
export const sortMembers = (members) => members.toSorted((one, other) => Buffer.compare(one.idBytes, other.idBytes));

/** @param {Named[]} members */
export function conversationId(members) {
  const memberAgentIds = sortMembers(members).map(({ idBytes }) => `agt_${Buffer.from(idBytes).toString("base64url")}`);
  return sha256(
    "org.social-harness/client/v2/conversation\0",
    JSON.stringify({ kind: "conversation_identity", memberAgentIds }),
  );
}

/** @param {Agent} agent */
export const agentSeed = (agent) => Buffer.from(agent.privateKey.export({ format: "jwk" }).d ?? "", "base64url");

/**
 * Derives a conversation's secret. `seed` and `otherKey` must belong to the conversation's first two members.
 * @param {Uint8Array} seed @param {Uint8Array} otherKey @param {Uint8Array} id
 */
export function deriveSecret(seed, otherKey, id) {
  return hkdf(
    x25519.getSharedSecret(ed25519.utils.toMontgomerySecret(seed), ed25519.utils.toMontgomery(otherKey)),
    domain("conversation-secret"),
    id,
  );
}

/** @param {Uint8Array} key @param {Uint8Array} nonce @param {Uint8Array} associated @param {Uint8Array} content */
function encrypt(key, nonce, associated, content) {
  const padded = Buffer.alloc(Math.ceil((4 + content.length) / 256) * 256);
  padded.writeUInt32BE(content.length);
  padded.set(content, 4);
  const cipher = createCipheriv(CIPHER, key, nonce).setAAD(associated);
  return concatBytes(cipher.update(padded), cipher.final(), cipher.getAuthTag());
}

/** The JSON fields that contain each nested layer of a message, outermost first. */
const LAYERS = ["payload", "body", "ciphertext"];

const MESSAGES = 0x06;
const NO_HINT = 0x00;
const PACKED = 0x80;

/**
 * Decodes the first message in an envelope's content. Throws unless the message is in packed form, as the proposal of a
 * conversation's first post is.
 * @param {Buffer} content
 */
export function firstMessage(content) {
  const start = content[1] === NO_HINT ? 6 : 38;
  const form = content.subarray(start, start + content.readUInt32BE(start - 4));
  if (content[0] !== MESSAGES || form[0] !== PACKED) throw new Error("The content has no packed message.");
  return JSON.parse(unpack(form.subarray(1), LAYERS).toString());
}

/**
 * Restores the JSON form of a packed message (decision 0032). Each layer has one empty field, which is filled with the
 * next layer encoded as base64url.
 * @param {Buffer} packed @param {string[]} layers @returns {Buffer}
 */
function unpack(packed, [member, ...inner]) {
  if (member === undefined) return packed;
  const end = 2 + packed.readUInt16BE();
  return Buffer.from(
    JSON.stringify({
      ...JSON.parse(packed.toString("utf8", 2, end)),
      [member]: unpack(packed.subarray(end), inner).toString("base64url"),
    }),
  );
}

/**
 * Derives a conversation's topic from its secret, and returns it with functions that encrypt and decrypt its frames.
 * @param {Uint8Array} secret @param {Uint8Array} id
 */
export function topicKeys(secret, id) {
  /** @type {Buffer[]} */
  const blocks = [];
  for (const number of [1, 2, 3])
    blocks.push(hmac(secret, blocks.at(-1) ?? "", domain("conversation-keys"), id, [number]));
  const [group, cipherKey, nonceKey] = [
    [0, 16],
    [16, 48],
    [48, 80],
  ].map((range) => concatBytes(...blocks).subarray(...range));
  const prefix = privateMessage(group, []).subarray(0, FRAME_PREFIX_BYTES);
  return {
    group,
    topic: groupTopic(group),
    /** @param {Uint8Array} content */
    seal(content) {
      const nonce = hmac(nonceKey, NO_EPOCH, sha256(content)).subarray(0, 12);
      return privateMessage(group, concatBytes(nonce, encrypt(cipherKey, nonce, prefix, content)));
    },
    /** @param {Uint8Array} frame */
    open(frame) {
      const sealed = frame.subarray(FRAME_PREFIX_BYTES + (1 << (frame[FRAME_PREFIX_BYTES] >> 6)));
      const cipher = createDecipheriv(CIPHER, cipherKey, sealed.subarray(0, 12))
        .setAAD(frame.subarray(0, FRAME_PREFIX_BYTES))
        .setAuthTag(sealed.subarray(-16));
      const padded = concatBytes(cipher.update(sealed.subarray(12, -16)), cipher.final());
      return padded.subarray(4, 4 + padded.readUInt32BE());
    },
  };
}

/**
 * Returns the topic keys of the direct conversation between `agent` and `other`.
 * @param {Agent} agent @param {Member} other
 */
export function directKeys(agent, other) {
  const id = conversationId([agent, other]);
  return topicKeys(deriveSecret(agentSeed(agent), other.key, id), id);
}

/**
 * Returns a function that encrypts invitations to `receiver`. It reuses a single key agreement for all of them, as an
 * attacker would to save time.
 * @param {Member} receiver @returns {(invitation: Invitation) => Envelope}
 */
export function makeInvitationSealer(receiver) {
  const ephemeralSecret = randomBytes(32);
  const ephemeral = x25519.getPublicKey(ephemeralSecret);
  const shared = x25519.getSharedSecret(ephemeralSecret, ed25519.utils.toMontgomery(receiver.key));
  const key = hkdf(shared, domain("invitation-key"), ephemeral, receiver.key);
  const topic = invitationTopic(receiver.idBytes);
  /** `signer` signs an invitation that claims to come from `sender`. */
  return ({ signer, sender = signer, members = [sender, receiver], secret = Buffer.alloc(32) }) => {
    const head = concatBytes([2], randomBytes(16), conversationId(members), secret, memberFromCard(sender.card).key);
    const cards = JSON.stringify(sortMembers(members).map(({ card }) => card));
    const signature = sign(null, concatBytes(domain("invitation"), receiver.idBytes, head, cards), signer.privateKey);
    const data = concatBytes(ephemeral, encrypt(key, Buffer.alloc(12), topic, concatBytes(head, signature, cards)));
    return {
      payload: {
        case: "welcomeMessage",
        value: { version: { case: "v1", value: { installationKey: topic.subarray(1), data } } },
      },
    };
  };
}

/**
 * Publishes `envelopes` in order and in batches, authenticated as `agent`. Returns the number of envelopes.
 * @param {string} url @param {Agent} agent @param {Envelope[]} envelopes
 */
export async function publishAs(url, agent, envelopes) {
  const { publish } = connect(url);
  for (let at = 0; at < envelopes.length; at += PUBLISH_ENVELOPES_MAX) {
    await publish.publish({ envelopes: envelopes.slice(at, at + PUBLISH_ENVELOPES_MAX) }, { headers: agent.headers });
  }
  return envelopes.length;
}
