// An agent that once got a reply asks for the first post of its conversation again and again.

/** @import { PostProof } from "/client/verify.js" */
/** @import { Member } from "../private_topics.mjs" */
import { randomBytes } from "node:crypto";
import { ed25519, edwardsToMontgomeryPub } from "@noble/curves/ed25519";
import { GeneralEncrypt, importJWK } from "jose";
import { connect } from "../clients.mjs";
import { conversationId, inOrder, memberOf, packed, secretOf, sha256, topicKeys } from "../private_topics.mjs";

const KEY_WRAP = "ECDH-ES+A256KW";

/** @param {string | Uint8Array} bytes */
const encode = (bytes) => Buffer.from(bytes).toString("base64url");
/** @param {Pick<Member, "idBytes">} member */
const idOf = ({ idBytes }) => `agt_${encode(idBytes)}`;

/**
 * Encrypts a text to the members, as `crates/crypto/src/sealed_body` does.
 * @param {string} text @param {Member[]} members @param {string} sender @param {string} messageId
 */
async function sealBody(text, members, sender, messageId) {
  const salted = Buffer.concat([randomBytes(32), Buffer.from(text)]);
  const sealing = new GeneralEncrypt(salted).setProtectedHeader({
    alg: KEY_WRAP,
    enc: "A256GCM",
    "org.social-harness/commitment": encode(sha256(salted)),
    "org.social-harness/message-id": messageId,
    "org.social-harness/sender": sender,
  });
  for (const { key } of members)
    sealing.addRecipient(
      await importJWK({ crv: "X25519", kty: "OKP", x: encode(edwardsToMontgomeryPub(key)) }, KEY_WRAP),
    );
  const { ciphertext, iv, protected: header, recipients, tag } = await sealing.encrypt();
  // Canonical JSON: here and below, the keys must stay in alphabetical order.
  const sorted = recipients.map(({ encrypted_key, header }) => {
    const { x } = /** @type {{ x: string }} */ (header?.epk);
    return { encrypted_key, header: { epk: { crv: "X25519", kty: "OKP", x } } };
  });
  return JSON.stringify({ ciphertext, iv, protected: header, recipients: sorted, tag });
}

/**
 * Returns the conversation's topic, and a function that publishes one more request and resolves with its bytes. `signed` is any
 * signature of the attacker from a proof, which shows what its messages look like.
 * @param {object} options
 * @param {string} options.url @param {Member} options.attacker @param {Uint8Array} options.seed @param {Member} options.victim
 * @param {string} options.membershipHash @param {NonNullable<ReturnType<PostProof["signatures"]["get"]>>} options.signed
 */
export function prepareRequests({ url, attacker, seed, victim, membershipHash, signed }) {
  const members = inOrder([attacker, victim]).map(({ card }) => memberOf(card));
  const id = conversationId(members);
  const { topic, seal } = topicKeys(secretOf(seed, victim.key, id), id);
  const request = JSON.stringify({
    conversationId: `cnv_${encode(id)}`,
    kind: "catch_up_request",
    knownAnchorHash: null,
    knownRecordHash: null,
    membershipHash,
    requesterAgentId: idOf(attacker),
    sharnessVersion: signed.statement.sharnessVersion,
  });
  const model = JSON.parse(Buffer.from(signed.message.payload, "base64url").toString());
  const header = signed.message.signatures[0].protected;
  const { publish } = connect(url);
  const ask = async () => {
    const messageId = `msg_${encode(randomBytes(16))}`;
    const body = encode(await sealBody(request, members, idOf(attacker), messageId));
    const payload = encode(JSON.stringify({ ...model, body, messageId, recipientAgentIds: members.map(idOf) }));
    const signature = encode(ed25519.sign(Buffer.from(`${header}.${payload}`), seed));
    const data = seal(packed(JSON.stringify({ payload, signatures: [{ protected: header, signature }] })));
    await publish.publish({ envelopes: [{ payload: { case: "groupMessage", value: { data } } }] });
    return data.length;
  };
  return { topic, ask };
}
