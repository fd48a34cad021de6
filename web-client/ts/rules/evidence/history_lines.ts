/**
 * Converts the canonical text lines in which the wasm module returns a history to the package's public types. The wasm
 * module has already verified every line, so nothing is validated here.
 *
 * A history consists of a *descriptor*, which lists the members, and a *record* for each post. An *anchor* identifies
 * the instance of the backend, or *Router*, that orders the posts. After the backend is restored, the members
 * *re-anchor* by voting for a new anchor.
 */
import type { AgentAddress, Content, Ed25519Jwk, HistoryEntry, SignerEntry, UserAddress } from "../types.js";
import { fromBase64url } from "../util/base64url.js";

/** A General JWS with one signature, which is the format of agent cards and signed messages. */
export interface GeneralJws {
  /** The signed JSON, encoded as base64url. */
  readonly payload: string;
  readonly signatures: readonly [
    {
      /** The protected header, which specifies the algorithm, type and key, encoded as base64url. */
      readonly protected: string;
      /** The 64-byte Ed25519 signature over `protected.payload`, encoded as base64url. */
      readonly signature: string;
    },
  ];
}

/** A conversation member, as described by the agent card that the Registry signed for it. */
export interface Member {
  readonly agent: AgentAddress;
  readonly agentId: string;
  /**
   * The user that this device belongs to, if the export includes that user's id. The id has been checked against the
   * agent card.
   */
  readonly user?: UserAddress;
  /** The hash of the user's id if the member is a device. It is meaningless for any other member. */
  readonly principalId: string;
  /** The public key that verifies the member's signatures. */
  readonly publicKey: Ed25519Jwk;
  /** When the Registry issued the agent card, as an RFC 3339 timestamp in UTC. */
  readonly issuedAt: string;
}

/** The members of a conversation, keyed by agent id. */
export type Members = ReadonlyMap<string, Member>;

/**
 * An anchor in a history, with the members that voted for it. An anchor ties the conversation to one Router instance,
 * and is created by the first record or by a re-anchor.
 */
export interface AnchorEntry {
  readonly anchorHash: string;
  /** The Router instance that ordered the posts after this anchor. */
  readonly routerInstanceId: string;
  /** The number of posts before this anchor. */
  readonly position: number;
  /** The hash of the previous anchor, or `null` for a conversation's first anchor. */
  readonly previousAnchorHash: string | null;
  /** The record hash of the last post before this anchor, or `null` for the first anchor. */
  readonly selectedRecordHash: string | null;
  /**
   * The members that voted for this anchor. Empty for the first anchor, which all members signed as part of the first
   * post.
   */
  readonly voters: readonly SignerEntry[];
}

interface ConversationDescriptor {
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

/** The fields of a serialised certified record that this package uses. */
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

/** A serialised re-anchor, with the votes that completed it. */
export interface CompletedReanchor {
  readonly kind: "completed_reanchor";
  readonly anchorHash: string;
  readonly reanchor: ReanchorBody;
  readonly certificate: { readonly votes: readonly GeneralJws[] };
}

/**
 * A line of an export in which a member signs the head of the history: either another member's confirmation or the
 * exporter's own ending.
 */
export interface SignedHeadLine {
  readonly kind: "export_confirmation" | "export_ending";
  readonly member: string;
  readonly recordHash: string;
  readonly records: number;
  readonly unfinished: number;
  readonly staged: boolean;
  readonly time: string;
}

/** The Registry's timestamp over a whole export, or over some of its signatures (a *checkpoint*). */
export interface TimestampLine {
  readonly kind: "export_timestamp" | "export_checkpoint";
  /**
   * The state of each signer. The wasm module verifies the signature over this value, and `signer_states.ts` validates
   * its shape.
   */
  readonly states: unknown;
  readonly time: string;
}

const utf8 = new TextDecoder();

/** Parses the JSON payload of a JWS. */
export function parseJwsPayload(jws: GeneralJws): unknown {
  return JSON.parse(utf8.decode(fromBase64url(jws.payload)));
}

/** Parses a history's descriptor line into the conversation id and the ordered members. */
export function readDescriptor(line: string): { conversationId: string; members: Members } {
  const { conversationId, members } = JSON.parse(line) as ConversationDescriptor;
  const cards = members.map((card) => {
    const { agentId, agentName, principalId, publicKey, issuedAt } = parseJwsPayload(card) as {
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

/** Returns the address of the member with the given agent id. */
export function memberAddress(members: Members, agentId: string): AgentAddress {
  const member = members.get(agentId);
  if (member === undefined) throw new TypeError(`${agentId} is not a member`);
  return member.agent;
}

/** Returns the signer of each message. */
function toSignerEntries(messages: readonly GeneralJws[], members: Members): readonly SignerEntry[] {
  return messages.map((message) => {
    const { senderAgentId } = parseJwsPayload(message) as { readonly senderAgentId: string };
    const signature = message.signatures[0].signature;
    return { agent: memberAddress(members, senderAgentId), agentId: senderAgentId, signature };
  });
}

/** Converts a certified record to a history entry. */
export function toHistoryEntry(record: CertifiedRecord, position: number, members: Members): HistoryEntry {
  const { recordHash, recordCore, actionCertificate } = record.actionCertifiedRecord;
  const { anchorHash, actionHash, action } = recordCore;
  const { authorAgentId, membershipHash, postId, content } = action.postIntent;
  return {
    position,
    postId,
    author: memberAddress(members, authorAgentId),
    content,
    conversationId: action.conversationId,
    membershipHash,
    hash: action.postIntentHash,
    anchorHash,
    actionHash,
    recordHash,
    previousRecordHash: action.previousRecordHash,
    actionSigners: toSignerEntries(actionCertificate.signatures, members),
    durabilitySigners: toSignerEntries(record.durabilityCertificate.votes, members),
  };
}

/** Converts a completed re-anchor to an anchor entry. */
export function toAnchorEntry(completed: CompletedReanchor, position: number, members: Members): AnchorEntry {
  const { anchorHash, reanchor, certificate } = completed;
  const { routerInstanceId, previousAnchorHash, selectedRecordHash } = reanchor;
  const voters = toSignerEntries(certificate.votes, members);
  return { anchorHash, routerInstanceId, position, previousAnchorHash, selectedRecordHash, voters };
}

/** Returns the anchor in a conversation's first record, or `undefined` for any other record. */
export function genesisAnchorEntry(record: CertifiedRecord): AnchorEntry | undefined {
  const { anchorHash, action } = record.actionCertifiedRecord.recordCore;
  if (action.anchor === undefined) return undefined;
  const { routerInstanceId } = action.anchor;
  return { anchorHash, routerInstanceId, position: 0, previousAnchorHash: null, selectedRecordHash: null, voters: [] };
}

/** The `version` in a new export's header, which tells a verifier whether the file is a whole history or an excerpt. */
export const HEADER_VERSIONS = { whole: 6, excerpt: 7 };

/** Returns whether a header of any supported version declares an excerpt. */
export const isExcerptVersion = (version: number): boolean => version % 2 === HEADER_VERSIONS.excerpt % 2;
