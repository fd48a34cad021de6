/**
 * Records the previews that `conclave-agent invitations` has printed. A preview is not certified, so its author can
 * replace the post before it is, and a "yes" to the preview must then get a warning (decision 0090).
 *
 * Each conversation has one file, with one digest per line, which is deleted once a reply has carried the warning.
 */
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { Address, Endpoint, HistoryEntry, Post } from "@conclave/client";

/** How long a reply waits for the previewed post to be certified, as in a view. */
const FIRST_POST_WAIT_MS = 2_000;

/** The first post of an invitation, as its author has proposed it. */
export type Preview = Pick<Post, "author" | "content">;

/** Hashes a post's author and parts. A part's own keys are left out, because their order differs between sources. */
function digestOf({ author, content }: Preview): string {
  const parts = content.map((part) => [part.type, part.type === "text" ? part.text : part.value]);
  return createHash("sha256")
    .update(JSON.stringify([author, parts]))
    .digest("hex");
}

/** The previews of one conversation's first post that have been printed. */
export class PreviewLog {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  /** Records that a preview is about to be printed. */
  add(preview: Preview): void {
    const digest = digestOf(preview);
    if (this.#digests().includes(digest)) return;
    fs.mkdirSync(path.dirname(this.#file), { recursive: true, mode: 0o700 });
    fs.appendFileSync(this.#file, `${digest}\n`, { mode: 0o600 });
  }

  /**
   * Returns the conversation's first post if every preview showed exactly that post, `unconfirmed` if it differs or is
   * not certified in time, and `undefined` if nothing was previewed.
   */
  async confirm(endpoint: Endpoint, address: Address): Promise<HistoryEntry | "unconfirmed" | undefined> {
    const digests = this.#digests();
    if (digests.length === 0) return undefined;
    const first = await waitForFirstPost(endpoint, address);
    return first !== undefined && digests.every((digest) => digest === digestOf(first)) ? first : "unconfirmed";
  }

  /** Deletes the record. */
  clear(): void {
    fs.rmSync(this.#file, { force: true });
  }

  #digests(): string[] {
    return fs.existsSync(this.#file) ? fs.readFileSync(this.#file, "utf8").split("\n").filter(Boolean) : [];
  }
}

async function waitForFirstPost(endpoint: Endpoint, address: Address): Promise<HistoryEntry | undefined> {
  const read = async () => (await endpoint.history(address, { limit: 1 })).entries[0];
  for await (const _ of endpoint.events({ signal: AbortSignal.timeout(FIRST_POST_WAIT_MS) })) {
    const first = await read();
    if (first !== undefined) return first;
  }
  return read();
}
