/**
 * Tracks the newest post that each reader (a command or an MCP model) has been shown in each conversation. The reader's
 * next post refers to it as `after` in its context. Using the newest post in the history would be wrong, because
 * another member can slip one in just before a reply.
 *
 * `wait` and `send` run as separate processes, so this is persisted in one file per conversation and reader. If a file
 * is lost, the next post understates what its author had seen.
 */
import { createHash, randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { Address, Endpoint, Message, Post, PostContext } from "@conclave/client";
import { logFailure } from "./log.js";
import { normalizeAddress, readHistoryPage } from "./operations.js";
import { type Preview, PreviewLog } from "./preview_log.js";

/**
 * The maximum number of conversations tracked in memory. Beyond this, the oldest is evicted and is read from its file
 * when needed.
 */
const CONVERSATIONS_MAX = 16_384;

/**
 * Where posts are shown: in a command's output, or to a model through MCP. They are tracked separately because a post
 * printed by `wait` has not reached the model. A post that `serve` passes to a program counts for both, even if the
 * program then fails.
 */
type ReaderKind = "command" | "mcp";

interface LastShownPost {
  readonly position: number;
  readonly hash: string;
}

function readLastShownFile(file: string): LastShownPost | undefined {
  try {
    const [, position, hash] = /^(\d+) (pit_[\w-]{43})$/.exec(fs.readFileSync(file, "utf8")) ?? [];
    return hash === undefined ? undefined : { position: Number(position), hash };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") logFailure("warn", "reading the last shown post", error);
    return undefined;
  }
}

/**
 * Returns the last-shown post recorded in `file`, or `undefined` if there is none, it is not in the history, or its
 * position is below `min`.
 */
async function readLastShown(
  endpoint: Endpoint,
  address: Address,
  file: string,
  min = 0,
): Promise<LastShownPost | undefined> {
  const stored = endpoint.storeFile === undefined ? undefined : readLastShownFile(file);
  if (stored === undefined || stored.position < min) return undefined;
  // Check the post against the history, because the file may be left over from a deleted store.
  const { entries } = await readHistoryPage(endpoint, address, 1, stored.position + 1);
  return entries[0]?.hash === stored.hash ? stored : undefined;
}

/** The number of posts that are read to rule out a skipped message, before falling back to a scan of the inbox. */
const GAP_POSTS_MAX = 8;

/**
 * Returns whether a message from position `start` (inclusive) to `end` (exclusive) is still unacknowledged. Messages
 * from blocked agents do not count, because they are never shown.
 */
async function hasPendingMessage(endpoint: Endpoint, address: Address, start: number, end: number): Promise<boolean> {
  if (end <= start) return false;
  if (end - start <= GAP_POSTS_MAX) {
    const { entries } = await readHistoryPage(endpoint, address, end - start, end);
    if (entries.every(({ author }) => author === endpoint.address)) return false;
  }
  const conversation = normalizeAddress(endpoint, address);
  for await (const { contactStatus, message } of endpoint.inbox()) {
    if (contactStatus === "blocked" || normalizeAddress(endpoint, message.address) !== conversation) continue;
    const { position } = await endpoint.proof(address, message.postId, { author: message.author });
    if (position >= start) return position < end;
  }
  return false;
}

export class ShownPostTracker {
  readonly #readers: readonly [ReaderKind, ...ReaderKind[]];
  /**
   * The newest post that this process has shown, by conversation. It takes precedence over the files, which another
   * model's process may also write.
   */
  readonly #lastShown = new Map<string, LastShownPost>();
  #hasWarned = false;

  /**
   * Creates a tracker that records shown posts for all `readers`, and builds the context of new posts from the first
   * reader's record.
   */
  constructor(...readers: [ReaderKind, ...ReaderKind[]]) {
    this.#readers = readers;
  }

  /**
   * Records that a message has been shown to the reader. Does nothing if a filter has skipped an earlier message that
   * is still waiting, because `after` would claim that one too.
   */
  async recordMessage(endpoint: Endpoint, message: Message): Promise<void> {
    const { address, author, postId, kind } = message;
    // A direct conversation has a single sender, whose messages are always shown in order.
    if (kind === "group") {
      const { position } = await endpoint.proof(address, postId, { author });
      const last = await this.#readLast(endpoint, address);
      if (await hasPendingMessage(endpoint, address, (last?.position ?? -1) + 1, position)) return;
    }
    await this.record(endpoint, address, [message]);
  }

  /** Records that `posts`, which must be consecutive and certified, have been shown to the reader. */
  async record(
    endpoint: Endpoint,
    address: Address,
    posts: readonly Pick<Post, "author" | "hash" | "postId">[],
  ): Promise<void> {
    const last = posts.findLast(({ author }) => author !== endpoint.address);
    if (last === undefined) return;
    const { position } = await endpoint.proof(address, last.postId, { author: last.author });
    const stem = await filePathPrefix(endpoint, address);
    const newest = { position, hash: last.hash };
    if ((this.#lastShown.get(stem)?.position ?? -1) >= position) return;
    this.#lastShown.delete(stem);
    this.#lastShown.set(stem, newest);
    for (const oldest of [...this.#lastShown.keys()].slice(0, -CONVERSATIONS_MAX)) this.#lastShown.delete(oldest);
    if (endpoint.storeFile === undefined) return;
    for (const reader of this.#readers) {
      const file = `${stem}.${reader}`;
      const later = await readLastShown(endpoint, address, file, position);
      if (later === undefined) this.#write(file, newest);
    }
  }

  /**
   * Returns the context for a new post: the current time and the newest post shown. Call it before uploading files,
   * because more messages may be shown during the upload.
   */
  async newPostContext(endpoint: Endpoint, to: Address): Promise<PostContext> {
    const newest = await this.#readLast(endpoint, to);
    const previewed = await (await this.#previews(endpoint, to))?.confirm(endpoint, to);
    const at = await endpoint.checkedNow();
    if (previewed === "unconfirmed") return { at, after: newest?.hash ?? null, otherPosts: true };
    return { at, after: (newest ?? previewed)?.hash ?? null };
  }

  /** Records that the first post of the invitation to `address` is about to be previewed. */
  async recordPreview(endpoint: Endpoint, address: Address, preview: Preview): Promise<void> {
    (await this.#previews(endpoint, address))?.add(preview);
  }

  /** Records that a post with this context has been stored, so that only one post warns of a replaced preview. */
  async recordSent(endpoint: Endpoint, to: Address, { otherPosts }: PostContext): Promise<void> {
    if (otherPosts) (await this.#previews(endpoint, to))?.clear();
  }

  /** Returns the log of a conversation's previews. Only commands print them, and only a store on disk outlives one. */
  async #previews(endpoint: Endpoint, address: Address): Promise<PreviewLog | undefined> {
    if (this.#readers[0] !== "command" || endpoint.storeFile === undefined) return undefined;
    return new PreviewLog(`${await filePathPrefix(endpoint, address)}.previews`);
  }

  async #readLast(endpoint: Endpoint, address: Address): Promise<LastShownPost | undefined> {
    const stem = await filePathPrefix(endpoint, address);
    return this.#lastShown.get(stem) ?? readLastShown(endpoint, address, `${stem}.${this.#readers[0]}`);
  }

  #write(file: string, { position, hash }: LastShownPost): void {
    try {
      const draft = `${file}.${randomUUID()}`;
      fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
      fs.writeFileSync(draft, `${position} ${hash}`, { mode: 0o600 });
      fs.renameSync(draft, file);
    } catch (error) {
      // The message must be delivered regardless. Warn only once, because every later message would hit the same
      // failure.
      logFailure(this.#hasWarned ? "debug" : "warn", "recording the last shown post", error);
      this.#hasWarned = true;
    }
  }
}

/**
 * Returns the common path prefix of the files that record the last post shown in a conversation. Every spelling of an
 * address yields the same path, which also depends on the Registry's key to keep deployments apart.
 */
async function filePathPrefix(endpoint: Endpoint, address: Address): Promise<string> {
  const members = [...new Set([endpoint.name, ...address.replace(/^\w+:/, "").split(",")])].sort();
  const { x } = await endpoint.registryKey();
  const conversation = createHash("sha256").update(`${x} ${endpoint.name} ${members}`).digest("hex");
  return path.join(`${endpoint.storeFile}.shown`, conversation);
}
