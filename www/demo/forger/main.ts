/**
 * Forges a post as a dishonest member would: with its own key, and without the client's engine, which cannot lie. The
 * demo loads this script at the first forgery. An app needs nothing in this folder.
 */
import type { Address, AgentAddress, Endpoint } from "@conclave/client";
import type { Backend } from "@conclave/client/backend";
import { ed25519 } from "@noble/curves/ed25519.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { randomBytes } from "@noble/hashes/utils.js";

import { payloadOf, readDescriptor } from "../../../web-client/ts/rules/evidence/certified.js";
import { encode, join } from "./bytes.js";
import { sealBody, sealEnvelope } from "./sealing.js";
import { readSecrets } from "./secrets.js";

export interface Lie {
  /** The member who is said to have written `text`. */
  readonly author: AgentAddress;
  /** The member who is said to have signed the message. The key is the liar's in any case. */
  readonly sender: AgentAddress;
  readonly text: string;
}

/**
 * Publishes a proposal for the next post, correct in everything but the lie. Returns the backend's id of the envelope.
 */
export async function forge(
  backend: Backend,
  liar: Endpoint,
  store: string,
  address: Address,
  { author, sender, text }: Lie,
): Promise<string> {
  const {
    entries: [first],
    total,
  } = await liar.history(address, { limit: 1 });
  const [head] = (await liar.history(address, { after: Math.max(total - 1, 0) })).entries;
  if (first === undefined || head === undefined) throw new Error("Wait until the first post is certified.");
  // Every member signed the first post, so its proof shows what each member's messages look like.
  const { signatures, membership } = await liar.proof(address, first.postId, { author: first.author });
  const ofAuthor = signatures.get(author);
  const ofSender = signatures.get(sender);
  if (ofAuthor === undefined || ofSender === undefined) throw new Error(`${author} or ${sender} is not a member.`);
  const members = [...readDescriptor(membership).members.values()];
  const { sharnessVersion } = ofSender.statement;
  const { anchorHash, conversationId, membershipHash, recordHash: previousRecordHash } = head;

  // Canonical JSON: the keys of these objects must stay in alphabetical order.
  const content = [{ text, type: "text" }];
  const postId = `pst_${encode(randomBytes(32))}`;
  const postIntent = {
    authorAgentId: ofAuthor.agentId,
    content,
    conversationId,
    kind: "post_intent",
    membershipHash,
    postId,
    sharnessVersion,
  };
  const postIntentHash = `pit_${encode(sha256(join(`org.social-harness/client/v2/post-intent\0${JSON.stringify(postIntent)}`)))}`;
  const action = {
    anchorHash,
    conversationId,
    kind: "POST",
    membershipHash,
    postIntent,
    postIntentHash,
    previousRecordHash,
    sharnessVersion,
  };
  const actionHash = sha256(join(`org.social-harness/client/v2/action\0${JSON.stringify(action)}`));
  const proposal = JSON.stringify({ action, kind: "action_proposal", sharnessVersion });

  const { seed, secret } = await readSecrets(store, liar, conversationId, members);
  const messageId = `msg_${encode(randomBytes(16))}`;
  const body = encode(sealBody(proposal, members, ofSender.agentId, messageId));
  const recipientAgentIds = members.map(({ agentId }) => agentId);
  const payload = encode(
    JSON.stringify({ ...(payloadOf(ofSender.message) as object), body, messageId, recipientAgentIds }),
  );
  const header = ofSender.message.signatures[0].protected;
  const signature = encode(ed25519.sign(join(`${header}.${payload}`), seed));
  const message = JSON.stringify({ payload, signatures: [{ protected: header, signature }] });
  const [stored] = await backend.publish([
    { kind: "group-message", data: sealEnvelope(join(message), actionHash, secret, conversationId) },
  ]);
  return String(stored?.sequenceId);
}
