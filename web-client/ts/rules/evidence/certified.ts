/**
 * The wasm module returns a history as lines of text, and an app needs objects. This file converts the canonical lines of a history to the
 * package's public types. The wasm module has already verified every line, so nothing is validated here.
 *
 * A history has a *descriptor*, which lists the members, and a *record* for each post. An *anchor* names the instance of the backend, or
 * *Router*, that orders the posts. After a restore of the backend, the members vote for a new one: they *re-anchor*.
 */
import type { AgentAddress, Content, Ed25519Jwk, HistoryEntry, SignerEntry, UserAddress } from "../types.js";
import { fromBase64url } from "../util/base64url.js";

/** A General JWS with one signature: the format of cards and signed messages. */
export interface GeneralJws {
  /** base64url of the signed JSON. */
  readonly payload: string;
  readonly signatures: readonly [
    {
      /** base64url of the header, which names algorithm, type and key. */
      readonly protected: string;
      /** base64url of the 64-byte Ed25519 signature over `protected.payload`. */
      readonly signature: string;
    },
  ];
}

/** A member, as described by its card from the Registry. */
export interface Member {
  readonly agent: AgentAddress;
  readonly agentId: string;
  /** The user whose device this member is, if the file has that user's id. The id matches the card. */
  readonly user?: UserAddress;
  /** The hash of a user id, if the member is a device. For any other member it means nothing. */
  readonly principalId: string;
  /** The key that verifies its signatures. */
  readonly publicKey: Ed25519Jwk;
  /** When the Registry issued the card: RFC 3339, in UTC. */
  readonly issuedAt: string;
}

/** The members of a conversation by id. */
export type Members = ReadonlyMap<string, Member>;

/** An anchor in a history, from the first record or a re-anchor, and the members that voted for it. */
export interface AnchorEntry {
  readonly anchorHash: string;
  /** The Router instance that ordered the posts after this anchor. */
  readonly routerInstanceId: string;
  /** The number of posts before this anchor. */
  readonly position: number;
  /** `null` for the first anchor of a conversation. */
  readonly previousAnchorHash: string | null;
  /** The last post before it; `null` for the first anchor. */
  readonly selectedRecordHash: string | null;
  /** The members that voted for this anchor. Empty for the first anchor, which all signed in the first post. */
  readonly voters: readonly SignerEntry[];
}

interface Descriptor {
  readonly conversationId: string;
  readonly members: readonly GeneralJws[];
}

interface AnchorBody {
  readonly kind: "genesis_anchor_body" | "reanchor_body";
  readonly routerInstanceId: string;
}

interface ReanchorBody extends AnchorBody {
  readonly previousAnchorHash: string;
  readonly selectedRecordHash: string;
}

/** The fields of a serialized record that this package uses. */
export interface CertifiedRecord {
  readonly kind: "certified_record";
  readonly actionCertifiedRecord: {
    readonly recordHash: string;
    readonly recordCore: {
      readonly anchorHash: string;
      readonly actionHash: string;
      readonly action: {
        readonly conversationId: string;
        readonly previousRecordHash: string | null;
        readonly postIntentHash: string;
        readonly anchor?: AnchorBody;
        readonly postIntent: {
          readonly authorAgentId: string;
          readonly membershipHash: string;
          readonly postId: string;
          readonly content: Content;
        };
      };
    };
    readonly actionCertificate: { readonly signatures: readonly GeneralJws[] };
  };
  readonly durabilityCertificate: { readonly votes: readonly GeneralJws[] };
}

/** A serialized re-anchor. */
export interface CompletedReanchor {
  readonly kind: "completed_reanchor";
  readonly anchorHash: string;
  readonly reanchor: ReanchorBody;
  readonly certificate: { readonly votes: readonly GeneralJws[] };
}

/** A member's confirmation in an export, or the exporter's ending. */
export interface HeadLine {
  readonly kind: "export_confirmation" | "export_ending";
  readonly member: string;
  readonly recordHash: string;
  readonly records: number;
  readonly unfinished: number;
  readonly staged: boolean;
  readonly time: string;
}

/** The Registry's timestamp in an export. */
export interface TimestampLine {
  readonly kind: "export_timestamp";
  /** The wasm module verifies its signature, and `signer_states.ts` its form. */
  readonly states: unknown;
  readonly time: string;
}

const utf8 = new TextDecoder();

/** Parses the JSON payload of a JWS. */
export function payloadOf(jws: GeneralJws): unknown {
  return JSON.parse(utf8.decode(fromBase64url(jws.payload)));
}

/** Parses a descriptor into its conversation id and its members, in order. */
export function readDescriptor(line: string): { conversationId: string; members: Members } {
  const { conversationId, members } = JSON.parse(line) as Descriptor;
  const cards = members.map((card) => {
    const { agentId, agentName, principalId, publicKey, issuedAt } = payloadOf(card) as {
      readonly agentId: string;
      readonly agentName: string;
      readonly principalId: string;
      readonly publicKey: Ed25519Jwk;
      readonly issuedAt: string;
    };
    return [agentId, { agent: `agent:${agentName}`, agentId, principalId, publicKey, issuedAt }] as const;
  });
  return { conversationId, members: new Map(cards) };
}

/** The address of a member. */
export function addressOf(members: Members, agentId: string): AgentAddress {
  const member = members.get(agentId);
  if (member === undefined) throw new TypeError(`${agentId} is not a member`);
  return member.agent;
}

/** Returns the signer of each message. */
function signersOf(messages: readonly GeneralJws[], members: Members): readonly SignerEntry[] {
  return messages.map((message) => {
    const { senderAgentId } = payloadOf(message) as { readonly senderAgentId: string };
    const signature = message.signatures[0].signature;
    return { agent: addressOf(members, senderAgentId), agentId: senderAgentId, signature };
  });
}

/** Converts a certified record to a history entry. */
export function entryOf(record: CertifiedRecord, position: number, members: Members): HistoryEntry {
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
export function anchorOf(completed: CompletedReanchor, position: number, members: Members): AnchorEntry {
  const { anchorHash, reanchor, certificate } = completed;
  const { routerInstanceId, previousAnchorHash, selectedRecordHash } = reanchor;
  const voters = signersOf(certificate.votes, members);
  return { anchorHash, routerInstanceId, position, previousAnchorHash, selectedRecordHash, voters };
}

/** Returns the anchor in a conversation's first record; `undefined` for any other record. */
export function firstAnchorOf(record: CertifiedRecord): AnchorEntry | undefined {
  const { anchorHash, action } = record.actionCertifiedRecord.recordCore;
  if (action.anchor === undefined) return undefined;
  const { routerInstanceId } = action.anchor;
  return { anchorHash, routerInstanceId, position: 0, previousAnchorHash: null, selectedRecordHash: null, voters: [] };
}
