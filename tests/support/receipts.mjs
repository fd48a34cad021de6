// Signs receipts without a deployment. A test plays the Registry and both members, so it can sign every lie that they could.

import { createHash, randomBytes, sign } from "node:crypto";
import { agent } from "./registration.mjs";

/** @typedef {ReturnType<typeof agent>} Keys */
/** @typedef {{ id: string, address: string, keys: Keys, card: object }} Member */
/** @typedef {{ hash: string, line: string }} Post */

const sharnessVersion = "2026.1021.3";

/** RFC 8785, for objects without keys that look like numbers. @param {unknown} value */
const canonical = (value) =>
  JSON.stringify(value, (_, member) =>
    member?.constructor === Object
      ? Object.fromEntries(Object.entries(member).sort(([one], [other]) => (one < other ? -1 : 1)))
      : member,
  );
/** @param {string | Uint8Array} bytes */
const base64url = (bytes) => Buffer.from(bytes).toString("base64url");
/** @param {string} id */
const bytesOf = (id) => Buffer.from(id.slice(4), "base64url");
/** @param {...(string | Uint8Array)} parts */
const sha256 = (...parts) => parts.reduce((hash, part) => hash.update(part), createHash("sha256")).digest();
/** @param {string} prefix @param {string} artifact @param {unknown} value */
const hashOf = (prefix, artifact, value) =>
  prefix + base64url(sha256(`org.social-harness/client/v2/${artifact}\0`, canonical(value)));
/** @param {number} ms */
const seconds = (ms) => `${new Date(ms).toISOString().slice(0, 19)}Z`;

/** @param {Keys} keys @param {string} type @param {object} claims */
function jws({ jwk, privateKey }, type, claims) {
  const kid = `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${base64url(sha256(canonical(jwk)))}`;
  const header = base64url(canonical({ alg: "Ed25519", kid, typ: `application/vnd.sharness.${type}+jws` }));
  const payload = base64url(canonical({ ...claims, sharnessVersion }));
  const signature = base64url(sign(null, Buffer.from(`${header}.${payload}`), privateKey));
  return { payload, signatures: [{ protected: header, signature }] };
}

/** @param {Member} member @param {object} statement */
function signedBy({ id, keys, card }, statement) {
  const body = canonical({ ...statement, sharnessVersion, signerAgentId: id });
  const messageId = sha256("org.social-harness/client/v2/evidence-message-id\0", bytesOf(id), body).subarray(0, 16);
  return jws(keys, "signed-message", {
    agentCardDigest: `acd_${base64url(sha256(canonical(card)))}`,
    body: base64url(body),
    kind: "signedMessage",
    messageId: `msg_${base64url(messageId)}`,
    recipientAgentIds: [id],
    senderAgentId: id,
  });
}

/** The `principalId` of a user's devices. @param {string} user */
export const principalOf = (user) =>
  `prn_${base64url(sha256("org.social-harness/edge/v2/user\0", user).subarray(0, 16))}`;

/** Signs whatever it is asked to. */
export class FakeRegistry {
  #keys = agent();
  key = this.#keys.jwk;
  /** The time of its cards. Its timestamps are an hour later. */
  startMs = Date.UTC(2026, 10, 3, 9);

  /** @param {string} agentName @returns {Member} */
  program(agentName, principalId = `prn_${"A".repeat(22)}`, idBytes = randomBytes(16)) {
    const [keys, id, issuedAt] = [agent(), `agt_${base64url(idBytes)}`, seconds(this.startMs)];
    const claims = { agentId: id, agentName, issuedAt, kind: "agentCard", principalId, publicKey: keys.jwk };
    return { id, address: `agent:${agentName}`, keys, card: jws(this.#keys, "agent-card", claims) };
  }

  /** @param {string} user */
  device(user) {
    const idBytes = randomBytes(16);
    const digits = (BigInt(`0x${idBytes.toString("hex")}`) << 2n).toString(32).padStart(26, "0");
    const name = digits.replace(/./g, (digit) => "abcdefghijklmnopqrstuvwxyz234567"[Number.parseInt(digit, 32)]);
    return this.program(`u-${name}`, principalOf(user), idBytes);
  }

  /**
   * The text of a receipt. The Registry dates any hash, so a forger gets a timestamp too.
   * @param {FakeConversation} conversation @param {Post[]} posts @param {string[]} users
   */
  receipt({ line }, posts, users, timestamped = true) {
    const header = { kind: "receipt_header", registryKey: this.key.x, rotations: "", timestamped, users, version: 1 };
    const text = [canonical(header), line, ...posts.map((post) => post.line), ""].join("\n");
    if (!timestamped) return text;
    const [hash, time] = [sha256(text), seconds(this.startMs + 3_600_000)];
    const signed = Buffer.concat([Buffer.from("conclave/registry/v1/timestamp\0"), hash, Buffer.from(time)]);
    const signature = base64url(sign(null, signed, this.#keys.privateKey));
    return `${text}${canonical({ kind: "export_timestamp", rotations: "", sha256: base64url(hash), signature, time })}\n`;
  }
}

/** Certifies any post, as the members' software does. */
export class FakeConversation {
  #members;
  #names;

  /** @param {...Member} members */
  constructor(...members) {
    this.#members = members.sort((one, other) => Buffer.compare(bytesOf(one.id), bytesOf(other.id)));
    const identity = { kind: "conversation_identity", memberAgentIds: members.map(({ id }) => id) };
    const conversationId = hashOf("cnv_", "conversation", identity);
    const cards = members.map(({ card }) => card);
    const descriptor = { conversationId, kind: "membership_descriptor", members: cards, sharnessVersion };
    this.#names = { conversationId, membershipHash: hashOf("mbr_", "membership", descriptor), sharnessVersion };
    /** The line of the members. */
    this.line = canonical(descriptor);
  }

  /** @param {Member} author @param {unknown} content @returns {Post} */
  post(author, content) {
    const names = this.#names;
    const { membershipHash } = names;
    const routerAnchor = { ...names, kind: "genesis_anchor_body", routerInstanceId: `rti_${"A".repeat(22)}` };
    const anchorHash = hashOf("anc_", "anchor", routerAnchor);
    const [postId, previousRecordHash] = ["pst_", "rch_"].map((prefix) => prefix + base64url(randomBytes(32)));
    const postIntent = { ...names, authorAgentId: author.id, content, kind: "post_intent", postId };
    const postIntentHash = hashOf("pit_", "post-intent", postIntent);
    const action = { ...names, anchorHash, kind: "POST", postIntent, postIntentHash, previousRecordHash };
    const actionHash = hashOf("ach_", "action", action);
    const recordCore = { action, actionHash, anchorHash, kind: "record_core", membershipHash, sharnessVersion };
    const recordHash = hashOf("rch_", "record", recordCore);
    const signatures = this.#members.map((member) => signedBy(member, { actionHash, kind: "action_signature" }));
    const votes = this.#members.map((member) => signedBy(member, { ...names, kind: "durability_vote", recordHash }));
    const line = canonical({
      actionCertifiedRecord: {
        actionCertificate: { actionHash, kind: "action_certificate", sharnessVersion, signatures },
        kind: "action_certified_record",
        recordCore,
        recordHash,
        routerAnchor,
        sharnessVersion,
      },
      durabilityCertificate: { kind: "durability_certificate", recordHash, sharnessVersion, votes },
      kind: "certified_record",
      sharnessVersion,
    });
    return { hash: postIntentHash, line };
  }
}
