/**
 * Remembers the messages that were handed out in each conversation, for the context of the agent's next post there. Receiving a
 * message is not enough: another member can slip one in after the last that a person or a model has seen. Nor is the last one enough:
 * a filter or a full result can leave out a message above it.
 *
 * `wait` and `send` are different processes, so each conversation has a file. If it is lost, a post claims to know less.
 */
import { createHash, randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { type Address, type Endpoint, type Post, type PostContext, readContent } from "@conclave/client";
import { logFailure } from "./log.js";
import { historyPage } from "./operations.js";

/** How many posts a conversation's file lists, and how far a new post looks back. */
const LOOK_BACK_POSTS_MAX = 1_000;

/** Beyond this many posts in all conversations, a process forgets the oldest. */
const REMEMBERED_POSTS_MAX = 16_384;

/** A read verifies each post, and most replies need only the last two. */
const PAGE_POSTS = 8;

/** Who gets the posts: a command's standard output, or a model or a program by `mcp` or `serve`. */
type Reader = "terminal" | "handler";

/** Returns `undefined` for a store in memory, which no other process can open. */
const folderOf = ({ storeFile }: Endpoint): string | undefined => storeFile && `${storeFile}.shown`;

/** A conversation's file has a line for each post and its reader, in the order in which they were first handed out. */
function readLines(file: string): string[] {
  try {
    return fs.readFileSync(file, "utf8").match(/^pit_[\w-]{43} \w+$/gm) ?? [];
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") logFailure("warn", "reading the shown posts", error);
    return [];
  }
}

async function* newestFirst(endpoint: Endpoint, address: Address) {
  for (let read = 0, before = Infinity; before > 0 && read < LOOK_BACK_POSTS_MAX; read += PAGE_POSTS) {
    const { entries } = await historyPage(endpoint, address, PAGE_POSTS, before);
    yield* entries.toReversed();
    before = entries[0]?.position ?? 0;
  }
}

export class Shown {
  /** The hashes that this process has handed out, each with its conversation's file. */
  readonly #own = new Map<string, string>();
  readonly #reader: Reader;
  #hasWarned = false;

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  /** Notes that these certified posts are handed out, in this order. */
  async note(endpoint: Endpoint, address: Address, posts: readonly Pick<Post, "author" | "hash">[]): Promise<void> {
    const hashes = posts.filter(({ author }) => author !== endpoint.address).map(({ hash }) => hash);
    if (hashes.length === 0) return;
    const file = await this.#fileOf(endpoint, address);
    for (const hash of hashes) this.#own.set(hash, file);
    for (const oldest of [...this.#own.keys()].slice(0, -REMEMBERED_POSTS_MAX)) this.#own.delete(oldest);
    this.#rewrite(endpoint, file, (lines) => [...lines, ...hashes.map((hash) => this.#lineOf(hash))]);
  }

  /** Undoes `note` for a post that may not have reached its reader. */
  async retract(endpoint: Endpoint, address: Address, hash: string): Promise<void> {
    const file = await this.#fileOf(endpoint, address);
    this.#own.delete(hash);
    this.#rewrite(endpoint, file, (lines) => lines.filter((line) => line !== this.#lineOf(hash)));
  }

  #lineOf(hash: string): string {
    return `${hash} ${this.#reader}`;
  }

  /** A `wait` that only wakes a model shows it nothing. So a printed post counts only for the command `send`. */
  #storedHashes(file: string): string[] {
    return readLines(file).flatMap((line) => {
      const [hash = "", reader] = line.split(" ");
      return reader === "handler" || this.#reader === "terminal" ? hash : [];
    });
  }

  #rewrite(endpoint: Endpoint, file: string, change: (lines: string[]) => string[]): void {
    const folder = folderOf(endpoint);
    if (folder === undefined) return;
    try {
      const draft = `${file}.${randomUUID()}`;
      fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
      const all = [...new Set(change(readLines(file)))];
      fs.writeFileSync(draft, all.slice(-LOOK_BACK_POSTS_MAX).join("\n"), { mode: 0o600 });
      fs.renameSync(draft, file);
    } catch (error) {
      // The message must be handed out all the same. Each message would repeat the warning.
      logFailure(this.#hasWarned ? "debug" : "warn", "recording the last shown post", error);
      this.#hasWarned = true;
    }
  }

  /** The context of a new post. Take it before an upload, during which further messages may be handed out. */
  async context(endpoint: Endpoint, to: Address): Promise<PostContext> {
    const after = await this.#lastWithoutGap(endpoint, to);
    return { at: await endpoint.checkedNow(), after };
  }

  /** The newest post that was handed out together with all above it, up to the agent's own previous post. */
  async #lastWithoutGap(endpoint: Endpoint, address: Address): Promise<string | null> {
    const file = await this.#fileOf(endpoint, address);
    const own = [...this.#own].flatMap(([hash, itsFile]) => (itsFile === file ? hash : []));
    const handedOut = [...(folderOf(endpoint) === undefined ? [] : this.#storedHashes(file)), ...own];
    if (handedOut.length === 0) return null;
    // Another process may serve another model. So no post counts that is newer than all of this process.
    let isTooNew = own.length > 0;
    let last: string | null = null;
    for await (const { author, hash, content, position } of newestFirst(endpoint, address)) {
      if (author === endpoint.address) {
        if (last !== null) return last;
        // An agent that only writes would otherwise read all its posts for each new one.
        const claimed = readContent(content).context?.after;
        if (claimed && claimed === handedOut.at(-1)) return claimed;
      } else {
        if (own.includes(hash)) isTooNew = false;
        last = !isTooNew && handedOut.includes(hash) ? (last ?? hash) : null;
      }
      if (position === 0) return last;
    }
    return null;
  }

  /** Every spelling of an address gives the same file. The Registry's key keeps deployments apart. */
  async #fileOf(endpoint: Endpoint, address: Address): Promise<string> {
    const members = [...new Set([endpoint.name, ...address.replace(/^\w+:/, "").split(",")])].sort();
    const { x } = await endpoint.registryKey();
    return path.join(
      folderOf(endpoint) ?? "",
      createHash("sha256").update(`${x} ${endpoint.name} ${members}`).digest("hex"),
    );
  }
}
