/**
 * Forges a post as a dishonest member would: with that member's own key, and bypassing the client's engine, which
 * cannot produce forgeries. The demo loads this script the first time a post is forged. Real apps do not need anything
 * in this folder.
 */
import type { Address, AgentAddress, Endpoint } from "@conclave/client";
import type { Backend } from "@conclave/client/backend";
import { ed25519 } from "@noble/curves/ed25519.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { randomBytes } from "@noble/hashes/utils.js";

import { parseJwsPayload, readDescriptor } from "../../../web-client/ts/rules/evidence/history_lines.js";
import { toBase64Url, joinBytes } from "./bytes.js";
import { sealBody, sealEnvelope } from "./sealing.js";
import { readSecrets } from "./secrets.js";

export interface ForgedClaim {
  /** The member that the forgery names as the author of `text`. */
  readonly author: AgentAddress;
  /** The member that the forgery names as its signer. The message is actually signed with the forger's key. */
  readonly sender: AgentAddress;
  readonly text: string;
}

/**
 * Publishes a proposal for the next post. The proposal is valid except for its forged author or signer. Returns the
 * sequence id that the backend assigned to the envelope.
 */
export async function forge(
  backend: Backend,
  liar: Endpoint,
  store: string,
  address: Address,
  { author, sender, text }: ForgedClaim,
): Promise<string> {
  const {
    entries: [first],
    total,
  } = await liar.history(address, { limit: 1 });
  const [head] = (await liar.history(address, { after: Math.max(total - 1, 0) })).entries;
  if (first === undefined || head === undefined) throw new Error("Wait until the first post is certified.");
  // Every member signed the first post, so its proof provides a signed message from each member to use as a template.
  const { signatures, membership } = await liar.proof(address, first.postId, { author: first.author });
  const ofAuthor = signatures.get(author);
  const ofSender = signatures.get(sender);
  if (ofAuthor === undefined || ofSender === undefined) throw new Error(`${author} or ${sender} is not a member.`);
  const members = [...readDescriptor(membership).members.values()];
  const { sharnessVersion } = ofSender.statement;
  const { anchorHash, conversationId, membershipHash, recordHash: previousRecordHash } = head;

  // Canonical JSON: the keys of these objects must stay in alphabetical order.
  const content = [{ text, type: "text" }];
  const postId = `pst_${toBase64Url(randomBytes(32))}`;
  const postIntent = {
    authorAgentId: ofAuthor.agentId,
    content,
    conversationId,
    kind: "post_intent",
    membershipHash,
    postId,
    sharnessVersion,
  };
  const postIntentHash = `pit_${toBase64Url(sha256(joinBytes(`org.social-harness/client/v2/post-intent\0${JSON.stringify(postIntent)}`)))}`;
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
  const actionHash = sha256(joinBytes(`org.social-harness/client/v2/action\0${JSON.stringify(action)}`));
  const proposal = JSON.stringify({ action, kind: "action_proposal", sharnessVersion });

  const { seed, secret } = await readSecrets(store, liar, conversationId, members);
  const messageId = `msg_${toBase64Url(randomBytes(16))}`;
  const body = toBase64Url(sealBody(proposal, members, ofSender.agentId, messageId));
  const recipientAgentIds = members.map(({ agentId }) => agentId);
  const payload = toBase64Url(
    JSON.stringify({ ...(parseJwsPayload(ofSender.message) as object), body, messageId, recipientAgentIds }),
  );
  const header = ofSender.message.signatures[0].protected;
  const signature = toBase64Url(ed25519.sign(joinBytes(`${header}.${payload}`), seed));
  const message = JSON.stringify({ payload, signatures: [{ protected: header, signature }] });
  const [stored] = await backend.publish([
    { kind: "group-message", data: sealEnvelope(joinBytes(message), actionHash, secret, conversationId) },
  ]);
  return String(stored?.sequenceId);
}
