/**
 * Remembers the last message that was handed out in each conversation, for the context of the agent's next post there. Receiving a
 * message is not enough: another member can slip one in after the last that a person or a model has seen.
 *
 * `wait` and `send` are different processes, so each conversation has a small file. If it is lost, a post claims to know less.
 */
import { createHash, randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { type Address, type Content, type Endpoint, withContext } from "@conclave/client";
import { logFailure } from "./log.js";

/** Beyond this many conversations, a process forgets the oldest and reads its file again. */
const REMEMBERED_MAX = 1_024;

/** Returns `undefined` for a store in memory, which no other process can open. */
const folderOf = ({ storeFile }: Endpoint): string | undefined => storeFile && `${storeFile}.shown`;

export class Shown {
  /** What this process has handed out. It comes first, because a `wait` that only wakes a model shows the model nothing. */
  readonly #own = new Map<string, string>();
  #hasWarned = false;

  /** Notes that these posts of other members are handed out, in this order. */
  async note(
    endpoint: Endpoint,
    posts: readonly { readonly address: Address; readonly hash: string }[],
  ): Promise<void> {
    const folder = folderOf(endpoint);
    for (const { address, hash } of posts) {
      const file = await this.#fileOf(endpoint, address);
      this.#own.delete(file);
      this.#own.set(file, hash);
      for (const oldest of [...this.#own.keys()].slice(0, -REMEMBERED_MAX)) this.#own.delete(oldest);
      if (folder === undefined) continue;
      try {
        const draft = `${file}.${randomUUID()}`;
        fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
        fs.writeFileSync(draft, hash, { mode: 0o600 });
        fs.renameSync(draft, file);
      } catch (error) {
        // The message must be handed out all the same. Each message would repeat the warning.
        logFailure(this.#hasWarned ? "debug" : "warn", "recording the last shown post", error);
        this.#hasWarned = true;
      }
    }
  }

  /** Returns a new post's content with its context. */
  async withContext(endpoint: Endpoint, to: Address, content: Content): Promise<Content> {
    const after = await this.#last(endpoint, to);
    return withContext(content, { at: await endpoint.checkedNow(), after });
  }

  /** The hash of the last post that was handed out in a conversation; `null` if none is known. */
  async #last(endpoint: Endpoint, address: Address): Promise<string | null> {
    const file = await this.#fileOf(endpoint, address);
    if (this.#own.has(file) || folderOf(endpoint) === undefined) return this.#own.get(file) ?? null;
    try {
      return /^pit_[\w-]{43}$/.exec(fs.readFileSync(file, "utf8"))?.[0] ?? null;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") logFailure("warn", "reading the last shown post", error);
      return null;
    }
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
