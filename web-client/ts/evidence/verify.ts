/**
 * Verifies an exported history, so that its recipient need not trust the sender. It works in a browser or in Node, and
 * needs no deployment, store or network. The wasm module verifies each line; this file feeds it the export and collects
 * the result. Start at `verify`.
 */
import { invalidOptionsError } from "../rules/errors.js";
import type { WasmSource } from "../wasm/source.js";
import {
  memberAddress,
  type AnchorEntry,
  toAnchorEntry,
  type CertifiedRecord,
  type CompletedReanchor,
  toHistoryEntry,
  genesisAnchorEntry,
  isExcerptVersion,
  type SignedHeadLine,
  type Member,
  type Members,
  readDescriptor,
  type TimestampLine,
} from "../rules/evidence/history_lines.js";
import { CoverageCollector, type PostCoverage } from "./checkpoint_coverage.js";
import { isDeviceOf } from "../rules/users/principal.js";
import { keyJson } from "../rules/evidence/registry_key.js";
import { type SignerState, signerStates } from "../rules/evidence/signer_states.js";
import { loadCore } from "../wasm/core.js";
import type { AgentAddress, Ed25519Jwk, HistoryEntry } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { blobToStream } from "../rules/util/blob.js";
import { isArrayBuffer, isBlob, isBytes } from "../rules/util/type_guards.js";
import { createOptionCheck } from "../rules/util/options.js";
import { yieldToPage } from "../time/yield.js";

/** The accepted forms of an export. Streams and iterables may yield chunks of any length. */
export type ExportFile =
  Blob | string | ArrayBuffer | Uint8Array | ReadableStream<Uint8Array> | AsyncIterable<Uint8Array>;

/** Options for `verify`. */
export interface VerifyOptions {
  /**
   * Whether to accept an excerpt: a file from `Endpoint.excerpt`, or any other that does not start with the
   * conversation's first post. The default is `false`.
   */
  readonly excerpt?: boolean;
  /** Cancels the verification, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Called periodically with the progress so far. */
  readonly onProgress?: (progress: VerifyProgress) => void;
  /**
   * The location of the wasm module, as for `Endpoint.open`. In Node, it is read by default from the folder that
   * contains this script.
   */
  readonly wasm?: WasmSource | undefined;
}

/** The progress of a verification. */
export interface VerifyProgress {
  /** The number of lines verified so far. */
  readonly lines: number;
  /** The number of posts verified so far. */
  readonly posts: number;
  /** The number of bytes verified so far. */
  readonly bytes: number;
}

/** A member's signed statement that it had no certified post after `head`. */
export interface CompletenessStatement {
  readonly agent: AgentAddress;
  /** Whether this member created the export. The other members confirmed at its request. */
  readonly isExporter: boolean;
  /** The number of certified posts that the member had, which may be fewer than the exporter had. */
  readonly posts: number;
  /** The record hash of the member's last certified post, or `undefined` if it had none. */
  readonly head: string | undefined;
  /**
   * What the member had pending beyond `head`. `unfinished` is the number of its own posts that were not yet certified.
   * `staged` means that it had voted for one more record, which other members may have certified.
   */
  readonly pending: { readonly unfinished: number; readonly staged: boolean };
  /** The time of the statement by the member's own clock, in RFC 3339 format and UTC. */
  readonly time: string;
}

/**
 * The reason why an export fails verification.
 *
 * - `malformed`, `older-format`, `newer-format`: a line cannot be read.
 * - `other-registry`: the file does not belong to the given Registry key.
 * - `altered`: a hash or a signature does not match.
 * - `out-of-order`: a line was removed, repeated or moved.
 * - `cut`: the file ends in the middle of a line, or before the ending that its header promises.
 * - `posts-removed`: a member signed for more posts than the file contains.
 * - `foreign-ending`, `foreign-timestamp`: the ending, the timestamp or a checkpoint is forged, or was created for
 *   another file.
 */
export type ExportProblem =
  | "malformed"
  | "older-format"
  | "newer-format"
  | "other-registry"
  | "altered"
  | "out-of-order"
  | "cut"
  | "posts-removed"
  | "foreign-ending"
  | "foreign-timestamp";

/** The verified contents of a file, up to the first invalid line if there is one. */
interface VerifiedContents {
  readonly conversationId: string | undefined;
  /** The conversation's members, whose agent cards were signed with the Registry's key. */
  readonly members: readonly Member[];
  /** The posts, with their signers and durability voters. Positions count from the file's first post. */
  readonly posts: readonly HistoryEntry[];
  /**
   * The anchors, each of which ties the conversation to one Router instance: the initial anchor if the file starts with
   * the first post, and every re-anchor with its voters.
   */
  readonly anchors: readonly AnchorEntry[];
  /** The record hash of the last post; `undefined` if there is none. */
  readonly head: string | undefined;
}

/**
 * The result of `verify` for a valid file. The following have been verified:
 *
 * - the members' agent cards, against the Registry's key;
 * - each post's membership, intent, action, record and anchor hashes;
 * - each post's action signatures and durability votes, as many as a conversation of this size requires;
 * - each re-anchor's votes, and that each item follows the previous one.
 *
 * This proves the history up to `head`, provided that fewer than a third of the members are dishonest. The claim that
 * no later post existed rests only on the word of the members in `completeness`. `checkExport` also looks for ways in
 * which a valid file can mislead.
 */
export interface VerifiedExport extends VerifiedContents {
  readonly signaturesValid: true;
  readonly conversationId: string;
  /**
   * Whether the file is an excerpt, because its header says so or because it does not start with the conversation's
   * first post. Always `false` unless the `excerpt` option was set.
   */
  readonly isExcerpt: boolean;
  /** Whether the file starts with the conversation's first post. Always `true` unless the `excerpt` option was set. */
  readonly fromFirstPost: boolean;
  /**
   * The members' signed statements of where the history ends, the exporter's first. Empty for an excerpt or a bare
   * history (an export without a signed ending). **Anyone can cut a file down to a shorter bare history**, so check
   * this list if completeness matters. A device signs only for itself, and its user's other devices have their own
   * conversations.
   */
  readonly completeness: readonly CompletenessStatement[];
  /**
   * A time before which the file is proven to have existed, by the Registry's clock, in RFC 3339 format and UTC.
   * `undefined` if the file has no timestamp.
   */
  readonly existedBefore: string | undefined;
  /**
   * Each member's state at the time `existedBefore`. **Unless a member is `active`, a thief may have made any of its
   * signatures that `coverage` does not list.** Empty if the file has no timestamp.
   */
  readonly states: readonly SignerState[];
  /** What the file's checkpoints prove about each of `posts`, at the same index. */
  readonly coverage: readonly PostCoverage[];
}

/** The result for a file with an invalid line. It includes the verified contents before that line. */
export interface FailedExport extends VerifiedContents {
  readonly signaturesValid: false;
  /** The number of the invalid line, starting at 1. */
  readonly line: number;
  readonly problem: ExportProblem;
  /** A human-readable description of the problem. */
  readonly reason: string;
}

/** The result of `verify`. */
export type ExportVerification = VerifiedExport | FailedExport;

const checkOptions = /* @__PURE__ */ createOptionCheck<VerifyOptions>({
  excerpt: true,
  signal: true,
  onProgress: true,
  wasm: true,
});

/** How long verification runs before it yields to the event loop. */
const SLICE_MS = 12;

/**
 * Verifies an export with the key of the Registry that issued its members' agent cards.
 *
 * Obtain the key from a source that you trust, and never together with the file, because a forger could supply both.
 * `Endpoint.registryKey()` returns the key that an agent trusts. If you have only the key's fingerprint, use
 * `checkExport` from `@conclave/client/verify`.
 *
 * An invalid file does not throw; the result has `signaturesValid: false`.
 *
 * @example In Node, with a file and a key on disk:
 * ```js
 * import { createReadStream } from "node:fs";
 * import { readFile } from "node:fs/promises";
 * import { verify } from "@conclave/client/verify";
 *
 * const [file, key] = process.argv.slice(2);
 * const result = await verify(createReadStream(file), JSON.parse(await readFile(key, "utf8")));
 * if (result.signaturesValid) console.log(`${result.posts.length} posts, up to ${result.head}`);
 * else console.error(`line ${result.line}: ${result.reason}`);
 * ```
 *
 * @throws {@link ConclaveError} for invalid arguments or if the wasm module cannot be loaded, the signal's reason, or
 *   any error from reading the file.
 */
export async function verify(
  file: ExportFile,
  registryKey: Ed25519Jwk,
  options: VerifyOptions = {},
): Promise<ExportVerification> {
  checkOptions(options);
  const { excerpt = false, signal, onProgress, wasm } = options;
  signal?.throwIfAborted();
  const key = toCanonicalKey(registryKey);
  const chunks = toChunks(file);
  const { HistoryVerifier } = await abortable(loadCore(wasm), signal);
  const verifier = HistoryVerifier.create(key, String(registryKey.rotations ?? ""), excerpt);
  if (verifier === undefined)
    throw invalidOptionsError("`registryKey` is not an Ed25519 public key with valid rotations");
  const lineBytesMax = HistoryVerifier.line_bytes_max();
  const found = new ExportCollector();
  const progress = { lines: 0, posts: 0, bytes: 0 };
  let since = performance.now();
  try {
    const reject = (rejection: string): FailedExport => ({
      signaturesValid: false,
      ...(JSON.parse(rejection) as Pick<FailedExport, "line" | "problem" | "reason">),
      ...found.result(),
    });
    const buffer = new LineBuffer(lineBytesMax);
    for (;;) {
      const { done, value } = await abortable(chunks.next(), signal);
      if (done === true) break;
      if (!isBytes(value)) throw invalidOptionsError("the file must consist of bytes");
      let start = 0;
      for (let end = value.indexOf(LINE_FEED); end >= 0; end = value.indexOf(LINE_FEED, start)) {
        const line = buffer.end(value.subarray(start, end));
        start = end + 1;
        const rejection = verifier.verify_line(line);
        if (rejection !== undefined) return reject(rejection);
        found.addLine(line, () => verifier.dated_records());
        // In a file with a header, the second line lists the members, so their users can now be resolved.
        if (progress.lines === 1) await found.resolveUsers();
        progress.lines += 1;
        progress.bytes += line.length + 1;
        progress.posts = found.posts.length;
        if (performance.now() - since > SLICE_MS) {
          onProgress?.({ ...progress });
          await yieldToPage();
          signal?.throwIfAborted();
          since = performance.now();
        }
      }
      buffer.add(value.subarray(start));
      // If the unfinished line is already too long, let the verifier reject it now.
      const rejection = buffer.length > lineBytesMax ? verifier.verify_line(buffer.end()) : undefined;
      if (rejection !== undefined) return reject(rejection);
    }
    const rejection = verifier.verify_end(buffer.end());
    if (rejection !== undefined) return reject(rejection);
    onProgress?.({ ...progress });
    return { signaturesValid: true, ...found.toResult() };
  } finally {
    verifier.free();
    // Release a partly read file. Do not wait after an abort, because a pending read may never finish.
    // Expected: a repeat of the read error that the loop has already thrown to the caller.
    const left = chunks.return?.(undefined)?.catch(() => undefined);
    if (signal?.aborted !== true) await left;
  }
}

const LINE_FEED = 0x0a;

/** Collects the members, posts and anchors of the verified lines. */
class ExportCollector {
  #conversationId: string | undefined;
  #members: Members = new Map();
  #userIds: readonly string[] = [];
  #hasExcerptHeader = false;
  readonly posts: HistoryEntry[] = [];
  readonly #anchors: AnchorEntry[] = [];
  readonly #complete: CompletenessStatement[] = [];
  #timestamp: TimestampLine | undefined;
  readonly #coverage = new CoverageCollector();
  readonly #utf8 = new TextDecoder();

  /** Adds a verified line. If it is a checkpoint, `datedRecords` returns the records that it dates. */
  addLine(bytes: Uint8Array, datedRecords: () => Uint32Array): void {
    const line = this.#utf8.decode(bytes);
    const item = JSON.parse(line) as
      | CertifiedRecord
      | CompletedReanchor
      | SignedHeadLine
      | TimestampLine
      | { readonly kind: "export_header"; readonly version: number; readonly users?: readonly string[] };
    if (item.kind === "export_header") {
      this.#userIds = item.users ?? [];
      this.#hasExcerptHeader = isExcerptVersion(item.version);
      return;
    }
    if (this.#conversationId === undefined) {
      const { conversationId, members } = readDescriptor(line);
      this.#conversationId = conversationId;
      this.#members = members;
      return;
    }
    if ("states" in item) {
      if (item.kind === "export_timestamp") this.#timestamp = item;
      else this.#coverage.add(item, this.#members.values(), datedRecords());
      return;
    }
    if ("member" in item) {
      const { kind, member, records: posts, recordHash, time, unfinished, staged } = item;
      const agent = memberAddress(this.#members, member);
      this.#complete.unshift({
        agent,
        isExporter: kind === "export_ending",
        posts,
        head: posts > 0 ? recordHash : undefined,
        pending: { unfinished, staged },
        time,
      });
      return;
    }
    if (item.kind === "completed_reanchor") {
      this.#anchors.push(toAnchorEntry(item, this.posts.length, this.#members));
      return;
    }
    const first = genesisAnchorEntry(item);
    if (first !== undefined) this.#anchors.push(first);
    this.posts.push(toHistoryEntry(item, this.posts.length, this.#members));
  }

  /**
   * Sets the `user` of each device, by matching the user ids in the export's header against the hash in the device's
   * agent card.
   */
  async resolveUsers(): Promise<void> {
    const named = new Map(this.#members);
    for (const userId of new Set(this.#userIds)) {
      for (const [id, member] of this.#members)
        if (await isDeviceOf(member, userId)) named.set(id, { ...member, user: `user:${userId}` });
    }
    this.#members = named;
  }

  result(): VerifiedContents {
    return {
      conversationId: this.#conversationId,
      members: [...this.#members.values()],
      posts: this.posts,
      anchors: this.#anchors,
      head: this.posts.at(-1)?.recordHash,
    };
  }

  toResult(): Omit<VerifiedExport, "signaturesValid"> {
    const fromFirstPost =
      this.posts[0]?.previousRecordHash === null || (this.posts.length === 0 && this.#anchors.length === 0);
    return {
      ...this.result(),
      conversationId: this.#conversationId ?? "",
      isExcerpt: this.#hasExcerptHeader || !fromFirstPost,
      fromFirstPost,
      completeness: this.#complete,
      existedBefore: this.#timestamp?.time,
      states: signerStates(this.#members.values(), this.#timestamp),
      coverage: this.posts.map((_, index) => this.#coverage.at(index)),
    };
  }
}

/** Returns the Registry's key as canonical JSON. Throws `invalid-options` if `key` is not a JWK. */
function toCanonicalKey(key: Ed25519Jwk): string {
  if (typeof key === "string") {
    throw invalidOptionsError("a thumbprint cannot verify signatures: pass the Registry's key itself, as a JWK");
  }
  const json = keyJson(key);
  if (json === undefined) throw invalidOptionsError("`registryKey` is not a key");
  return json;
}

type ByteChunkIterator = AsyncIterator<Uint8Array, unknown, undefined>;

function toChunks(file: ExportFile): ByteChunkIterator {
  if (typeof file === "string") return singleChunk(new TextEncoder().encode(file));
  if (isBytes(file)) return singleChunk(file);
  if (isArrayBuffer(file)) return singleChunk(new Uint8Array(file));
  if (isBlob(file)) return streamChunks(blobToStream(file));
  if (typeof file === "object" && file !== null) {
    // Prefer the reader: a stream's own iterator cannot be cancelled during a read.
    if ("getReader" in file) return streamChunks(file);
    if (Symbol.asyncIterator in file) return file[Symbol.asyncIterator]();
  }
  throw invalidOptionsError("the file must be a Blob, a string, bytes, or a stream or iterable of bytes");
}

async function* singleChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array, undefined, undefined> {
  yield bytes;
  return undefined;
}

/** Iterates over a stream's chunks. Can be cancelled during a read. */
function streamChunks(stream: ReadableStream<Uint8Array>): ByteChunkIterator {
  const reader = stream.getReader();
  return {
    next: () => reader.read(),
    return: async () => {
      await reader.cancel();
      return { done: true, value: undefined };
    },
  };
}

/** Buffers an unfinished line, up to one byte more than the line limit. */
class LineBuffer {
  length = 0;
  #chunks: Uint8Array[] = [];
  readonly #bytesMax: number;

  constructor(lineBytesMax: number) {
    this.#bytesMax = lineBytesMax + 1;
  }

  add(chunk: Uint8Array): void {
    const kept = chunk.subarray(0, this.#bytesMax - this.length);
    this.#chunks.push(kept);
    this.length += kept.length;
  }

  /** Returns the buffered chunks joined with `last`, and empties the buffer. */
  end(last: Uint8Array = new Uint8Array()): Uint8Array {
    if (this.length === 0) return last.subarray(0, this.#bytesMax);
    this.add(last);
    const line = new Uint8Array(this.length);
    let at = 0;
    for (const chunk of this.#chunks) {
      line.set(chunk, at);
      at += chunk.length;
    }
    this.#chunks = [];
    this.length = 0;
    return line;
  }
}
