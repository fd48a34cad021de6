import type { AgentAddress, HistoryEntry } from "../types.js";
import { type GeneralJws } from "./certified.js";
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
