// Signs a thread's messages, records and export without a deployment, and without the client's code. As in `receipts.mjs`, a test
// plays the Registry and every member, and the same calls give the same bytes.

/** @import { Signer } from "./receipts.mjs" */
import { ann, base64url, ben, bytes, canonical, claimsOf, jws, minute, registry, sha256, signed } from "./receipts.mjs";

/** @typedef {{ members: string[], subject: string | null }} Name */
/** @typedef {{ hash: string, content: object[] }} Message */

/** @param {unknown} value */
const hash = (value) => base64url(sha256(canonical(value)));
/** @param {string} conclave @param {object} fields */
export const part = (conclave, fields) => ({ type: "data", value: { conclave, ...fields } });
/** A time of a confirmation. @param {number} minutes */
export const minuteMs = (minutes) => Date.parse(minute(minutes));

const sharnessVersion = "2026.1021.3";
/** @param {string} kind @param {object} fields */
const closed = (kind, fields) => ({ kind, sharnessVersion, ...fields });
/** @param {string} artifact @param {...(string | Uint8Array)} parts */
const protocolHash = (artifact, ...parts) => sha256(bytes(`org.social-harness/client/v2/${artifact}\0`, ...parts));
/** @param {string} prefix @param {string} artifact @param {object} value */
const named = (prefix, artifact, value) => `${prefix}_${base64url(protocolHash(artifact, canonical(value)))}`;
/** @param {Signer} signer */
const agentIdOf = (signer) => String(claimsOf(signer).agentId);
/** @param {Signer} signer */
const idBytes = (signer) => Buffer.from(agentIdOf(signer).slice("agt_".length), "base64url");

/** An action signature or a durability vote. @param {Signer} signer @param {string} kind @param {object} fields */
function evidence(signer, kind, fields) {
  const id = agentIdOf(signer);
  const body = canonical(closed(kind, { ...fields, signerAgentId: id }));
  const claims = closed("signedMessage", {
    agentCardDigest: `acd_${hash(signer.card)}`,
    body: base64url(body),
    messageId: `msg_${base64url(protocolHash("evidence-message-id", idBytes(signer), body).subarray(0, 16))}`,
    recipientAgentIds: [id],
    senderAgentId: id,
  });
  const { header, payload, signature } = jws(signer.keys, "application/vnd.sharness.signed-message+jws", claims);
  return { payload, signatures: [{ protected: header, signature }] };
}

/** The two lines that prove a post of `author` in its conversation with `peers`. @param {Signer} author @param {object[]} content @param {...Signer} peers */
export function recordOf(author, content, ...peers) {
  const signers = [author, ...peers].sort((a, b) => idBytes(a).compare(idBytes(b)));
  const identity = { kind: "conversation_identity", memberAgentIds: signers.map(agentIdOf) };
  const conversationId = named("cnv", "conversation", identity);
  const descriptor = closed("membership_descriptor", { conversationId, members: signers.map(({ card }) => card) });
  const membershipHash = named("mbr", "membership", descriptor);
  const place = { conversationId, membershipHash };
  const routerAnchor = closed("genesis_anchor_body", { ...place, routerInstanceId: `rti_${"A".repeat(22)}` });
  const anchorHash = named("anc", "anchor", routerAnchor);
  const postId = `pst_${hash(content)}`;
  const postIntent = closed("post_intent", { ...place, authorAgentId: agentIdOf(author), content, postId });
  const postIntentHash = named("pit", "post-intent", postIntent);
  const previousRecordHash = `rch_${hash("an earlier post")}`;
  const action = closed("POST", { ...place, anchorHash, postIntent, postIntentHash, previousRecordHash });
  const actionHash = named("ach", "action", action);
  const recordCore = closed("record_core", { action, actionHash, anchorHash, membershipHash });
  const recordHash = named("rch", "record", recordCore);
  const signatures = signers.map((signer) => evidence(signer, "action_signature", { actionHash }));
  const votes = signers.map((signer) => evidence(signer, "durability_vote", { ...place, recordHash }));
  const actionCertificate = closed("action_certificate", { actionHash, signatures });
  const record = closed("certified_record", {
    actionCertifiedRecord: closed("action_certified_record", {
      actionCertificate,
      recordCore,
      recordHash,
      routerAnchor,
    }),
    durabilityCertificate: closed("durability_certificate", { recordHash, votes }),
  });
  return `${canonical(descriptor)}\n${canonical(record)}\n`;
}

/** Signs whatever it is asked to. Everywhere, `fields` are those that differ from an honest member's. */
export class FakeThread {
  #signers;

  /** @param {string | null} subject @param {Signer[]} signers one device of each member */
  constructor(subject = "deal-17", signers = [ann, ben]) {
    this.#signers = signers;
    /** @type {Name} */
    this.name = { members: signers.map(({ by }) => by).sort(), subject };
  }

  /** A message whose author had exactly `had`, which follow each other. @param {Signer} signer @param {string | object[]} words @param {Message[]} had @returns {Message} */
  say(signer, words, had = [], fields = {}) {
    const body = typeof words === "string" ? [{ type: "text", text: words }] : words;
    const payload = {
      kind: "message",
      version: 1,
      by: signer.by,
      at: minute(had.length + 1),
      salt: "A".repeat(22),
      thread: this.name,
      body: hash(body),
      parents: had.slice(-1).map((message) => message.hash),
      had: had.length,
      replyTo: null,
      mixed: false,
      ...fields,
    };
    return { hash: hash(payload), content: [...body, part("message", { statement: signed(signer, payload) })] };
  }

  /** The content of a confirmation. @param {Message[]} messages */
  confirmation(messages, fields = {}) {
    const hashes = messages.map((message) => message.hash);
    const said = { thread: hash(this.name), heads: hashes.slice(-1), digest: hash(hashes.toSorted()) };
    return [part("confirmation", { ...said, mixed: false, retired: [], since: 0, at: minuteMs(60), ...fields })];
  }

  /** The record of a confirmation, in the conversation with another member. @param {Signer} signer @param {Message[]} messages */
  confirm(signer, messages, fields = {}) {
    const peer = this.#signers.find(({ by }) => by !== signer.by) ?? signer;
    return recordOf(signer, this.confirmation(messages, fields), peer);
  }

  /** The text of an export. The Registry dates any hash, so a forger gets a timestamp too. @param {Message[]} messages */
  file(messages, records = this.#signers.map((one) => this.confirm(one, messages)), header = {}, server = registry) {
    const { key, rotations } = server;
    const honest = { kind: "thread_header", registryKey: key.x, rotations, thread: this.name, timestamped: true };
    const first = { ...honest, version: 1, ...header };
    const lines = [first, ...messages.map(({ content }) => ({ kind: "thread_message", message: content }))];
    const text = lines.map((line) => `${canonical(line)}\n`).join("") + records.join("");
    return first.timestamped ? dated(text, server) : text;
  }
}

/** Adds the line of a timestamp. @param {string} text */
export function dated(text, server = registry) {
  const line = { kind: "export_timestamp", rotations: server.rotations, sha256: base64url(sha256(text)) };
  return `${text}${canonical({ ...line, ...server.timestamp(text) })}\n`;
}
