/**
 * Verifies an exported history: in a browser or in Node, without a deployment, a store or a network.
 *
 * @packageDocumentation
 */
import { addressOf, anchorOf, entryOf, firstAnchorOf, readDescriptor } from "./api/certified.js";
import { isDeviceOf } from "./api/principal.js";
import { keyJson } from "./api/registry_key.js";
import { loadCore } from "./core.js";
import { VerifyError } from "./errors.js";
import { abortable } from "./util/abort.js";
import { streamOf } from "./util/blob.js";
import { isArrayBuffer, isBlob, isBytes } from "./util/kinds.js";
import { optionCheck } from "./util/options.js";
import { pause } from "./util/pause.js";
export { ConclaveError, OpenError, VerifyError } from "./errors.js";
const checkOptions = /* @__PURE__ */ optionCheck(
  { excerpt: true, signal: true, onProgress: true, wasm: true },
  (message) => new VerifyError("invalid-options", message),
);
/** How long verification runs before it yields to the event loop. */
const SLICE_MS = 12;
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
export async function verify(file, registryKey, options = {}) {
  checkOptions(options);
  const { excerpt = false, signal, onProgress, wasm } = options;
  signal?.throwIfAborted();
  const key = keyText(registryKey);
  const chunks = chunksOf(file);
  const { Verifier } = await abortable(loadCore(wasm), signal);
  const verifier = Verifier.create(key, String(registryKey.rotations ?? ""), excerpt);
  if (verifier === undefined)
    throw new VerifyError("invalid-options", "`registryKey` is not an Ed25519 public key with valid rotations");
  const lineBytesMax = Verifier.line_bytes_max();
  const found = new Collector();
  const progress = { lines: 0, posts: 0, bytes: 0 };
  let since = performance.now();
  try {
    const refuse = (refusal) => ({
      verified: false,
      ...JSON.parse(refusal),
      ...found.result(),
    });
    const rest = new Rest(lineBytesMax);
    for (;;) {
      const { done, value } = await abortable(chunks.next(), signal);
      if (done === true) break;
      if (!isBytes(value)) throw new VerifyError("invalid-options", "the file does not consist of bytes");
      let start = 0;
      for (let end = value.indexOf(LINE_FEED); end >= 0; end = value.indexOf(LINE_FEED, start)) {
        const line = rest.end(value.subarray(start, end));
        start = end + 1;
        const refusal = verifier.line(line);
        if (refusal !== undefined) return refuse(refusal);
        found.take(line);
        // The members are in the second line of a file with a header.
        if (progress.lines === 1) await found.nameUsers();
        progress.lines += 1;
        progress.bytes += line.length + 1;
        progress.posts = found.posts.length;
        if (performance.now() - since > SLICE_MS) {
          onProgress?.({ ...progress });
          await pause();
          signal?.throwIfAborted();
          since = performance.now();
        }
      }
      rest.add(value.subarray(start));
      // If the unfinished line is already too long, let the verifier reject it now.
      const refusal = rest.length > lineBytesMax ? verifier.line(rest.end()) : undefined;
      if (refusal !== undefined) return refuse(refusal);
    }
    const refusal = verifier.end(rest.end());
    if (refusal !== undefined) return refuse(refusal);
    onProgress?.({ ...progress });
    return { verified: true, ...found.verified() };
  } finally {
    verifier.free();
    // Release a partly read file. Do not wait after an abort, because a pending read may never finish.
    const left = chunks.return?.(undefined)?.catch(() => undefined);
    if (signal?.aborted !== true) await left;
  }
}
const LINE_FEED = 0x0a;
/** Collects the members, posts and anchors of the verified lines. */
class Collector {
  #conversationId;
  #members = new Map();
  #userIds = [];
  posts = [];
  #anchors = [];
  #complete = [];
  #existedBefore;
  #utf8 = new TextDecoder();
  take(bytes) {
    const line = this.#utf8.decode(bytes);
    const item = JSON.parse(line);
    if (item.kind === "export_header") {
      this.#userIds = item.users ?? [];
      return;
    }
    if (this.#conversationId === undefined) {
      const { conversationId, members } = readDescriptor(line);
      this.#conversationId = conversationId;
      this.#members = members;
      return;
    }
    if (item.kind === "export_timestamp") {
      this.#existedBefore = item.time;
      return;
    }
    if ("member" in item) {
      const { kind, member, records: posts, recordHash, time, unfinished, staged = false } = item;
      const agent = addressOf(this.#members, member);
      this.#complete.unshift({
        agent,
        isExporter: kind === "export_ending",
        posts,
        head: posts > 0 ? recordHash : undefined,
        pending: unfinished === undefined ? undefined : { unfinished, staged },
        time,
      });
      return;
    }
    if (item.kind === "completed_reanchor") {
      this.#anchors.push(anchorOf(item, this.posts.length, this.#members));
      return;
    }
    const first = firstAnchorOf(item);
    if (first !== undefined) this.#anchors.push(first);
    this.posts.push(entryOf(item, this.posts.length, this.#members));
  }
  /** Gives each device the user id of the header that its card has the hash of. */
  async nameUsers() {
    const named = new Map(this.#members);
    for (const userId of new Set(this.#userIds)) {
      for (const [id, member] of this.#members)
        if (await isDeviceOf(member, userId)) named.set(id, { ...member, user: `user:${userId}` });
    }
    this.#members = named;
  }
  result() {
    return {
      conversationId: this.#conversationId,
      members: [...this.#members.values()],
      posts: this.posts,
      anchors: this.#anchors,
      head: this.posts.at(-1)?.recordHash,
    };
  }
  verified() {
    const fromFirstPost =
      this.posts[0]?.previousRecordHash === null || (this.posts.length === 0 && this.#anchors.length === 0);
    return {
      ...this.result(),
      conversationId: this.#conversationId ?? "",
      fromFirstPost,
      complete: this.#complete,
      existedBefore: this.#existedBefore,
    };
  }
}
/** The key as canonical JSON. */
function keyText(key) {
  if (typeof key === "string") {
    throw new VerifyError(
      "invalid-options",
      "a thumbprint verifies no signature: give the Registry's key itself, as a JWK",
    );
  }
  const json = keyJson(key);
  if (json === undefined) throw new VerifyError("invalid-options", "`registryKey` is not a key");
  return json;
}
function chunksOf(file) {
  if (typeof file === "string") return once(new TextEncoder().encode(file));
  if (isBytes(file)) return once(file);
  if (isArrayBuffer(file)) return once(new Uint8Array(file));
  if (isBlob(file)) return streamed(streamOf(file));
  if (typeof file === "object" && file !== null) {
    // Prefer the reader: a stream's own iterator cannot be cancelled during a read.
    if ("getReader" in file) return streamed(file);
    if (Symbol.asyncIterator in file) return file[Symbol.asyncIterator]();
  }
  throw new VerifyError("invalid-options", "the file is not a Blob, a text, bytes, or a stream or iterable of bytes");
}
async function* once(bytes) {
  yield bytes;
  return undefined;
}
/** Iterates over a stream's chunks. Can be cancelled during a read. */
function streamed(stream) {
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
class Rest {
  length = 0;
  #chunks = [];
  #most;
  constructor(lineBytesMax) {
    this.#most = lineBytesMax + 1;
  }
  add(chunk) {
    const kept = chunk.subarray(0, this.#most - this.length);
    this.#chunks.push(kept);
    this.length += kept.length;
  }
  /** Returns the buffered chunks joined with `last`, and empties the buffer. */
  end(last = new Uint8Array()) {
    if (this.length === 0) return last.subarray(0, this.#most);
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
