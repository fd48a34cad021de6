/**
 * An app may have to show a third party that one post is real, without giving away the rest of the history. This builds the proof of one
 * post: what was signed, by whom, and a file with everything that is needed to check it.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Address, AgentAddress, HistoryEntry } from "../../rules/types.js";
import { fromBase64url } from "../../rules/util/base64url.js";
import {
  addressOf,
  type CertifiedRecord,
  entryOf,
  type GeneralJws,
  type Members,
  payloadOf,
  readDescriptor,
} from "../../rules/evidence/certified.js";
import { readLines } from "./history.js";

/** "I checked this exact action and sign it and no other at its predecessor." */
export interface ActionSignatureStatement {
  readonly kind: "action_signature";
  readonly sharnessVersion: string;
  readonly signerAgentId: string;
  readonly actionHash: string;
}

/** "I durably stored this exact record with a sufficient action certificate." */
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
  /** The 64 bytes of the Ed25519 signature over `protected.payload` of the message. */
  readonly signature: Uint8Array;
  readonly statement: Statement;
  /** The complete signed message, as the member sent it. */
  readonly message: GeneralJws;
}

/** A certified post with everything that proves it. */
export interface PostProof extends HistoryEntry {
  /**
   * The record core as canonical JSON: `recordHash` is `rch_` and the unpadded base64url of the SHA-256 of the text
   * `org.social-harness/client/v2/record`, a zero byte, and this.
   */
  readonly recordCore: string;
  /** The action signatures, by member. */
  readonly signatures: ReadonlyMap<AgentAddress, SignedStatement<ActionSignatureStatement>>;
  /** The durability votes, by member. */
  readonly votes: ReadonlyMap<AgentAddress, SignedStatement<DurabilityVoteStatement>>;
  /** The members with their cards as canonical JSON. */
  readonly membership: string;
  /** The post and its members, as a file for `verify(file, registryKey, { excerpt: true })`. */
  readonly file: string;
}

/** How to ask for a proof. */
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
    throw new ConclaveError("invalid-address", "an address is a string");
  }
  if (typeof post !== "string") throw new ConclaveError("not-found", "the id of a post is a string");
  const { descriptor, from, items } = await readLines(client, address, { start: { post }, author }, 1, signal);
  const [line = ""] = items;
  const record = JSON.parse(line) as CertifiedRecord;
  const { members } = readDescriptor(descriptor);
  const { actionCertificate } = record.actionCertifiedRecord;
  return {
    ...entryOf(record, from[0], members),
    recordCore: recordCoreOf(line, record),
    signatures: statementsOf<ActionSignatureStatement>(actionCertificate.signatures, members),
    votes: statementsOf<DurabilityVoteStatement>(record.durabilityCertificate.votes, members),
    membership: descriptor,
    file: `${descriptor}\n${line}\n`,
  };
}

/**
 * Cuts the core's text out of its record. Serializing it again would not work: JavaScript orders numeric keys
 * differently from canonical JSON. Only signatures and an anchor surround the core, so the two markers cannot match
 * there.
 */
function recordCoreOf(line: string, { actionCertifiedRecord }: CertifiedRecord): string {
  const before = '"recordCore":';
  const after = `,"recordHash":"${actionCertifiedRecord.recordHash}","routerAnchor":`;
  return line.slice(line.indexOf(before) + before.length, line.lastIndexOf(after));
}

function statementsOf<Statement>(
  messages: readonly GeneralJws[],
  members: Members,
): ReadonlyMap<AgentAddress, SignedStatement<Statement>> {
  const utf8 = new TextDecoder();
  return new Map(
    messages.map((message) => {
      const { senderAgentId, body } = payloadOf(message) as { readonly senderAgentId: string; readonly body: string };
      const agent = addressOf(members, senderAgentId);
      const statement = JSON.parse(utf8.decode(fromBase64url(body))) as Statement;
      const signature = fromBase64url(message.signatures[0].signature);
      return [agent, { agent, agentId: senderAgentId, signature, statement, message }] as const;
    }),
  );
}
