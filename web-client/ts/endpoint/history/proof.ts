/**
 * Builds the proof of a single post: what was signed, and by whom. It is meant for programs. `excerpt.ts` creates a
 * file that a third party can check.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Address, AgentAddress, HistoryEntry } from "../../rules/types.js";
import { fromBase64url } from "../../rules/util/base64url.js";
import {
  memberAddress,
  type CertifiedRecord,
  toHistoryEntry,
  type GeneralJws,
  type Members,
  parseJwsPayload,
  readDescriptor,
} from "../../rules/evidence/history_lines.js";
import { readLines } from "../../store/history.js";

/**
 * The statement that a member signs for an action (a proposal to append a post): "I checked this exact action and sign
 * it and no other at its predecessor."
 */
export interface ActionSignatureStatement {
  readonly kind: "action_signature";
  readonly sharnessVersion: string;
  readonly signerAgentId: string;
  readonly actionHash: string;
}

/**
 * The statement that a member signs in a durability vote: "I durably stored this exact record with a sufficient action
 * certificate."
 */
export interface DurabilityVoteStatement {
  readonly kind: "durability_vote";
  readonly sharnessVersion: string;
  readonly signerAgentId: string;
  readonly conversationId: string;
  readonly membershipHash: string;
  readonly recordHash: string;
}

/** One member's statement with its signature. */
export interface SignedStatement<Statement> {
  readonly agent: AgentAddress;
  readonly agentId: string;
  /** The 64-byte Ed25519 signature. It covers the JWS signing input of `message`, `protected.payload`. */
  readonly signature: Uint8Array;
  readonly statement: Statement;
  /** The complete signed message, as the member sent it. */
  readonly message: GeneralJws;
}

/** A certified post, with all the evidence needed to verify it. */
export interface PostProof extends HistoryEntry {
  /**
   * The record core (the hashed part of the post's record), as canonical JSON. `recordHash` is `rch_` followed by the
   * unpadded base64url SHA-256 of the concatenation of `org.social-harness/client/v2/record`, a zero byte and this
   * string.
   */
  readonly recordCore: string;
  /** The members' signatures on the action that proposed the post, keyed by signer. */
  readonly signatures: ReadonlyMap<AgentAddress, SignedStatement<ActionSignatureStatement>>;
  /** The votes with which members confirmed that they had durably stored the post, keyed by voter. */
  readonly votes: ReadonlyMap<AgentAddress, SignedStatement<DurabilityVoteStatement>>;
  /** The conversation's members and their agent cards, as canonical JSON. */
  readonly membership: string;
}

/** Options for `Endpoint.proof`. */
export interface ProofOptions {
  /** The post's author. Post ids are unique only per author; by default, the first post with the id is used. */
  readonly author?: AgentAddress;
  /** Cancels the read. */
  readonly signal?: AbortSignal;
}

/** @internal */
export async function readProof(
  client: EndpointClient,
  address: Address,
  post: string,
  options: ProofOptions,
): Promise<PostProof> {
  const { author, signal } = options;
  if (typeof address !== "string" || (author !== undefined && typeof author !== "string")) {
    throw new ConclaveError("invalid-address", "the address must be a string");
  }
  if (typeof post !== "string") throw new ConclaveError("not-found", "the post id must be a string");
  const { descriptor, from, items } = await readLines(client, address, { start: { post }, author }, 1, signal);
  const [line = ""] = items;
  const record = JSON.parse(line) as CertifiedRecord;
  const { members } = readDescriptor(descriptor);
  const { actionCertificate } = record.actionCertifiedRecord;
  return {
    ...toHistoryEntry(record, from[0], members),
    recordCore: extractRecordCore(line, record),
    signatures: statementsBySigner<ActionSignatureStatement>(actionCertificate.signatures, members),
    votes: statementsBySigner<DurabilityVoteStatement>(record.durabilityCertificate.votes, members),
    membership: descriptor,
  };
}

/**
 * Extracts the record core's original text from a serialised record. Serialising the parsed core again would not work,
 * because JavaScript orders numeric keys differently from canonical JSON. The core is surrounded only by signatures and
 * an anchor, so the two markers cannot match in the wrong place.
 */
function extractRecordCore(line: string, { actionCertifiedRecord }: CertifiedRecord): string {
  const before = '"recordCore":';
  const after = `,"recordHash":"${actionCertifiedRecord.recordHash}","routerAnchor":`;
  return line.slice(line.indexOf(before) + before.length, line.lastIndexOf(after));
}

function statementsBySigner<Statement>(
  messages: readonly GeneralJws[],
  members: Members,
): ReadonlyMap<AgentAddress, SignedStatement<Statement>> {
  const utf8 = new TextDecoder();
  return new Map(
    messages.map((message) => {
      const { senderAgentId, body } = parseJwsPayload(message) as {
        readonly senderAgentId: string;
        readonly body: string;
      };
      const agent = memberAddress(members, senderAgentId);
      const statement = JSON.parse(utf8.decode(fromBase64url(body))) as Statement;
      const signature = fromBase64url(message.signatures[0].signature);
      return [agent, { agent, agentId: senderAgentId, signature, statement, message }] as const;
    }),
  );
}
