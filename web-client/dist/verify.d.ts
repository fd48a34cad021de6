/**
 * Verifies an exported history: in a browser or in Node, without a deployment, a store or a network.
 *
 * @packageDocumentation
 */
import { type AnchorEntry, type Member } from "./api/certified.js";
import type { AgentAddress, Ed25519Jwk, HistoryEntry, OpenOptions } from "./types.js";
export type { AnchorEntry, Member } from "./api/certified.js";
export { ConclaveError, OpenError, VerifyError, type VerifyErrorCode } from "./errors.js";
export type {
  Content,
  ContentPart,
  Ed25519Jwk,
  HistoryEntry,
  JsonValue,
  Post,
  SignerEntry,
  UserAddress,
} from "./types.js";
/** The accepted forms of an export. Streams and iterables may yield chunks of any length. */
export type ExportFile =
  Blob | string | ArrayBuffer | Uint8Array | ReadableStream<Uint8Array> | AsyncIterable<Uint8Array>;
/** How to verify. */
export interface VerifyOptions {
  /** Accepts a file that does not begin with the first post, such as `PostProof.file`. The default is `false`. */
  readonly excerpt?: boolean;
  /** Ends the verification, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called periodically with the progress so far. */
  readonly onProgress?: (progress: VerifyProgress) => void;
  /** Where the wasm module is, as for `Endpoint.open`. In Node it is read from beside this script. */
  readonly wasm?: OpenOptions["wasm"];
}
/** The progress of a verification. */
export interface VerifyProgress {
  /** Lines verified. */
  readonly lines: number;
  /** Posts verified. */
  readonly posts: number;
  /** Bytes verified. */
  readonly bytes: number;
}
/** A member's signed word that it had no certified post after `head`. */
export interface Completeness {
  readonly agent: AgentAddress;
  /** Whether this member made the file. The others confirmed at its request. */
  readonly isExporter: boolean;
  /** How many posts the member had. Another member may have had fewer than the exporter. */
  readonly posts: number;
  /** The record hash of the last of them; `undefined` if there is none. */
  readonly head: string | undefined;
  /**
   * What the member had beyond `head`; `undefined` in a file of format 2, which did not say. `unfinished` counts its own posts that
   * were not certified. `staged` means that it had voted for a further record, which others may have certified.
   */
  readonly pending:
    | {
        readonly unfinished: number;
        readonly staged: boolean;
      }
    | undefined;
  /** When, by the member's own clock: RFC 3339, in UTC. */
  readonly time: string;
}
/**
 * Why a file does not verify.
 *
 * - `malformed`, `newer-format`: a line cannot be read.
 * - `other-registry`: the file does not belong to the given key.
 * - `altered`: a hash or a signature does not match.
 * - `out-of-order`: a line was removed, repeated or moved.
 * - `cut`: the file ends within a line, or before the ending that its header promises.
 * - `posts-removed`: a member signed for more posts than the file has.
 * - `foreign-ending`, `foreign-timestamp`: that line is forged, or was made for another file.
 */
export type ExportProblem =
  | "malformed"
  | "newer-format"
  | "other-registry"
  | "altered"
  | "out-of-order"
  | "cut"
  | "posts-removed"
  | "foreign-ending"
  | "foreign-timestamp";
/** The verified contents of a file, up to the first invalid line if there is one. */
interface Found {
  readonly conversationId: string | undefined;
  /** The members, whose cards the Registry's key signed. */
  readonly members: readonly Member[];
  /** The posts, with their signers and durability voters. Positions count from the file's first post. */
  readonly posts: readonly HistoryEntry[];
  /** The first anchor, if the file begins with the first post, and every re-anchor with its voters. */
  readonly anchors: readonly AnchorEntry[];
  /** The record hash of the last post; `undefined` if there is none. */
  readonly head: string | undefined;
}
/**
 * The result for a valid file. These were verified:
 *
 * - the members' cards, with the Registry's key;
 * - each post's membership, intent, action, record and anchor hashes;
 * - each post's action signatures and durability votes, as many as a conversation of this size requires;
 * - each re-anchor's votes, and that each item follows the previous one.
 *
 * That proves the history up to `head`, if fewer than a third of the members are dishonest. That no later post existed is only the
 * word of the members in `complete`. `checkExport` also looks for the ways in which a valid file can mislead.
 */
export interface VerifiedExport extends Found {
  readonly verified: true;
  readonly conversationId: string;
  /** Whether the file begins with the conversation's first post. Always true unless an excerpt was asked for. */
  readonly fromFirstPost: boolean;
  /**
   * Who signed where the history ends, the exporter first. Empty for an excerpt or a bare history. **Anybody can strip a file to a
   * shorter bare history**, so check this list if the end matters.
   */
  readonly complete: readonly Completeness[];
  /** The file existed before this time, by the Registry's clock: RFC 3339, in UTC. `undefined` without a timestamp. */
  readonly existedBefore: string | undefined;
}
/** The result for a file with an invalid line. It includes the verified contents before that line. */
export interface FailedExport extends Found {
  readonly verified: false;
  /** The number of the invalid line, from 1. */
  readonly line: number;
  readonly problem: ExportProblem;
  /** A human-readable description of the problem. */
  readonly reason: string;
}
/** The result of `verify`. */
export type ExportVerification = VerifiedExport | FailedExport;
/**
 * Verifies an export with the key of the Registry that issued its members' cards.
 *
 * Get the key from a source you trust, not together with the file: a forger could supply both. `Endpoint.registryKey()`
 * returns the key that an agent trusts. If you have only its fingerprint, use `checkExport` from `@conclave/client/report`.
 *
 * An invalid file does not throw; the result has `verified: false`.
 *
 * @example In Node, with a file and a key on disk:
 * ```js
 * import { createReadStream } from "node:fs";
 * import { readFile } from "node:fs/promises";
 * import { verify } from "@conclave/client/verify";
 *
 * const [file, key] = process.argv.slice(2);
 * const result = await verify(createReadStream(file), JSON.parse(await readFile(key, "utf8")));
 * if (result.verified) console.log(`${result.posts.length} posts, up to ${result.head}`);
 * else console.error(`line ${result.line}: ${result.reason}`);
 * ```
 *
 * @throws {@link VerifyError} for invalid arguments, {@link OpenError} if the module cannot be loaded, the signal's
 * reason, or any error from reading the file.
 */
export declare function verify(
  file: ExportFile,
  registryKey: Ed25519Jwk,
  options?: VerifyOptions,
): Promise<ExportVerification>;
