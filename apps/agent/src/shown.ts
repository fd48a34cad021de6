/**
 * Remembers the newest post that was handed to a reader in each conversation, which that reader's next post names as
 * `after`. The newest post in the history would be wrong, because another member can slip one in just before a reply.
 *
 * `wait` and `send` are different processes, so each conversation has a file for each reader. If it is lost, the next
 * post claims to have seen less.
 */
import { createHash, randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { Address, Endpoint, Post, PostContext } from "@conclave/client";
import { logFailure } from "./log.js";
import { historyPage } from "./operations.js";

/** Beyond this many conversations, a process forgets the oldest and relies on its file. */
const CONVERSATIONS_MAX = 16_384;

/**
 * Who gets the posts: the output of a command, or a model through MCP. A post that `wait` prints has not reached the model.
 * A post that `serve` hands to a program counts for both, even if the program then fails.
 */
type Reader = "command" | "mcp";

interface Newest {
  readonly position: number;
  readonly hash: string;
}

function readFile(file: string): Newest | undefined {
  try {
    const [, position, hash] = /^(\d+) (pit_[\w-]{43})$/.exec(fs.readFileSync(file, "utf8")) ?? [];
    return hash === undefined ? undefined : { position: Number(position), hash };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") logFailure("warn", "reading the last shown post", error);
    return undefined;
  }
}

/** Returns the post that a file names, unless it is before the position `min`. */
async function readNewest(endpoint: Endpoint, address: Address, file: string, min = 0): Promise<Newest | undefined> {
  const stored = endpoint.storeFile === undefined ? undefined : readFile(file);
  if (stored === undefined || stored.position < min) return undefined;
  // The file may be left over from a store that was deleted.
  const { entries } = await historyPage(endpoint, address, 1, stored.position + 1);
  return entries[0]?.hash === stored.hash ? stored : undefined;
}

export class Shown {
  readonly #readers: readonly [Reader, ...Reader[]];
  /** What this process has handed out, by conversation. It overrides the files, which another model's process may also write. */
  readonly #own = new Map<string, Newest>();
  #hasWarned = false;

  /** A post is recorded for all `readers`, and a context is that of the first. */
  constructor(...readers: [Reader, ...Reader[]]) {
    this.#readers = readers;
  }

  /** Records that these consecutive certified posts have been handed to the reader. */
  async record(
    endpoint: Endpoint,
    address: Address,
    posts: readonly Pick<Post, "author" | "hash" | "postId">[],
  ): Promise<void> {
    const last = posts.findLast(({ author }) => author !== endpoint.address);
    if (last === undefined) return;
    const { position } = await endpoint.proof(address, last.postId, { author: last.author });
    const stem = await stemOf(endpoint, address);
    const newest = { position, hash: last.hash };
    if ((this.#own.get(stem)?.position ?? -1) >= position) return;
    this.#own.delete(stem);
    this.#own.set(stem, newest);
    for (const oldest of [...this.#own.keys()].slice(0, -CONVERSATIONS_MAX)) this.#own.delete(oldest);
    if (endpoint.storeFile === undefined) return;
    for (const reader of this.#readers) {
      const file = `${stem}.${reader}`;
      const later = await readNewest(endpoint, address, file, position);
      if (later === undefined) this.#write(file, newest);
    }
  }

  /** Returns the context of a new post. Take it before an upload, during which further messages may be handed out. */
  async context(endpoint: Endpoint, to: Address): Promise<PostContext> {
    const stem = await stemOf(endpoint, to);
    const newest = this.#own.get(stem) ?? (await readNewest(endpoint, to, `${stem}.${this.#readers[0]}`));
    return { at: await endpoint.checkedNow(), after: newest?.hash ?? null };
  }

  #write(file: string, { position, hash }: Newest): void {
    try {
      const draft = `${file}.${randomUUID()}`;
      fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
      fs.writeFileSync(draft, `${position} ${hash}`, { mode: 0o600 });
      fs.renameSync(draft, file);
    } catch (error) {
      // The message must be handed out regardless, and every later one would repeat the warning.
      logFailure(this.#hasWarned ? "debug" : "warn", "recording the last shown post", error);
      this.#hasWarned = true;
    }
  }
}

/**
 * Returns the path of a conversation's files, without the reader's suffix. Every spelling of an address gives the same
 * path, and the Registry's key keeps deployments apart.
 */
async function stemOf(endpoint: Endpoint, address: Address): Promise<string> {
  const members = [...new Set([endpoint.name, ...address.replace(/^\w+:/, "").split(",")])].sort();
  const { x } = await endpoint.registryKey();
  const conversation = createHash("sha256").update(`${x} ${endpoint.name} ${members}`).digest("hex");
  return path.join(`${endpoint.storeFile}.shown`, conversation);
}
