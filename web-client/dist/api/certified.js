import { fromBase64url } from "../util/base64url.js";
const utf8 = new TextDecoder();
/** Parses the JSON payload of a JWS. */
export function payloadOf(jws) {
  return JSON.parse(utf8.decode(fromBase64url(jws.payload)));
}
/** Parses a descriptor into its conversation id and its members, in order. */
export function readDescriptor(line) {
  const { conversationId, members } = JSON.parse(line);
  const cards = members.map((card) => {
    const { agentId, agentName, principalId, publicKey, issuedAt } = payloadOf(card);
    return [agentId, { agent: `agent:${agentName}`, agentId, principalId, publicKey, issuedAt }];
  });
  return { conversationId, members: new Map(cards) };
}
/** The address of a member. */
export function addressOf(members, agentId) {
  const member = members.get(agentId);
  if (member === undefined) throw new TypeError(`${agentId} is not a member`);
  return member.agent;
}
/** Returns the signer of each message. */
export function signersOf(messages, members) {
  return messages.map((message) => {
    const { senderAgentId } = payloadOf(message);
    const signature = message.signatures[0].signature;
    return { agent: addressOf(members, senderAgentId), agentId: senderAgentId, signature };
  });
}
/** Converts a certified record to a history entry. */
export function entryOf(record, position, members) {
  const { recordHash, recordCore, actionCertificate } = record.actionCertifiedRecord;
  const { anchorHash, actionHash, action } = recordCore;
  const { authorAgentId, membershipHash, postId, content } = action.postIntent;
  return {
    position,
    postId,
    author: addressOf(members, authorAgentId),
    content,
    conversationId: action.conversationId,
    membershipHash,
    hash: action.postIntentHash,
    anchorHash,
    actionHash,
    recordHash,
    previousRecordHash: action.previousRecordHash,
    actionSigners: signersOf(actionCertificate.signatures, members),
    durabilitySigners: signersOf(record.durabilityCertificate.votes, members),
  };
}
/** Converts a completed re-anchor to an anchor entry. */
export function anchorOf(completed, position, members) {
  const { anchorHash, reanchor, certificate } = completed;
  const { routerInstanceId, previousAnchorHash, selectedRecordHash } = reanchor;
  const voters = signersOf(certificate.votes, members);
  return { anchorHash, routerInstanceId, position, previousAnchorHash, selectedRecordHash, voters };
}
/** Returns the anchor in a conversation's first record; `undefined` for any other record. */
export function firstAnchorOf(record) {
  const { anchorHash, action } = record.actionCertifiedRecord.recordCore;
  if (action.anchor === undefined) return undefined;
  const { routerInstanceId } = action.anchor;
  return { anchorHash, routerInstanceId, position: 0, previousAnchorHash: null, selectedRecordHash: null, voters: [] };
}
