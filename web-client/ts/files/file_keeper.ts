/**
 * The store owner's side of an agent's files (decision 0064): it tells views which files the device has, deletes those
 * that nothing cites any more and, in a page, fetches new ones.
 */
import { type FilePart, readFiles } from "../rules/content/read.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { DAY_MS } from "../rules/util/time.js";
import { HISTORY_PAGE_MAX, readEntries } from "../store/history.js";
import type { OwnedStore } from "../store/owned_store.js";
import { areRemoved, type FileSource, findUncited, releaseFiles } from "./citations.js";
import type { DownloaderParts } from "./file_downloader.js";
import { FileFetcher } from "./file_fetcher.js";
import { FileLedger } from "./file_ledger.js";
import { filesInJson, isKept, type SealedFile, toSealedFile } from "./rules/file_records.js";

/** How long a file that `send` has stored is kept without a post, in case that post is still being stored. */
const ORPHAN_MS = DAY_MS;

export interface KeeperParts extends Omit<DownloaderParts, "ledger" | "onChange"> {
  /** Whether files are fetched as they arrive, which only a page does. */
  readonly fetches: boolean;
  /** Returns the content, as JSON, of each post in the outbox. */
  readonly unsentContents: () => Promise<string[]>;
}

export class FileKeeper {
  /** The functions to call when a result of `findUnsaved` may have changed. */
  readonly listeners = new Set<() => void>();
  readonly #store: OwnedStore;
  readonly #ledger: FileLedger;
  readonly #fetcher: FileFetcher | undefined;
  readonly #unsentContents: KeeperParts["unsentContents"];
  readonly #onChange = (): void => this.listeners.forEach((listener) => listener());

  constructor(parts: KeeperParts) {
    this.#store = parts.store;
    this.#unsentContents = parts.unsentContents;
    this.#ledger = new FileLedger(parts.files);
    if (parts.fetches) this.#fetcher = new FileFetcher({ ...parts, ledger: this.#ledger, onChange: this.#onChange });
  }

  /** Returns the state of each of these posts' files that the device does not have, by digest. */
  async findUnsaved(
    address: Address,
    posts: readonly { readonly author: AgentAddress; readonly files: readonly FilePart[] }[],
  ): Promise<Record<string, "saving" | "unsaved" | "gone">> {
    if (posts.length > 0) await this.#ledger.load().catch(this.#store.log.failureHandler("listing the stored files"));
    const states = posts.flatMap(({ author, files }) =>
      files.flatMap((file) => {
        const record = this.#ledger.get(toSealedFile(file));
        if (isKept(record)) return [];
        const isSaving = this.#fetcher?.isFetchingFrom({ address, author });
        return [[file.digest, record?.state === "gone" ? "gone" : isSaving ? "saving" : "unsaved"] as const];
      }),
    );
    return Object.fromEntries(states);
  }

  /** Fetches a file of the post with the hash `post` ahead of the others, if the page fetches that file at all. */
  async fetchNow(source: FileSource, post: string, file: SealedFile): Promise<void> {
    const fetch = this.#fetcher?.downloader.startFetching(source);
    if (fetch && !(await areRemoved((await this.#store.opened).database, source, post))) await fetch(file);
  }

  /** Takes note of files that a tab has stored. */
  async onStored(digests: readonly string[]): Promise<void> {
    if (digests.length === 0) return;
    await this.#ledger.refresh(digests);
    this.#onChange();
  }

  /** Deletes the files of a conversation that no other one cites. See `releaseFiles` for `citations`. */
  async release(address: Address, citations: "delete" | "mark"): Promise<void> {
    const { database } = await this.#store.opened;
    await this.#fetcher?.downloader.cancel(address);
    await releaseFiles(database, address, citations, (digests) => this.deleteUnused(digests));
    await this.#ledger.load();
    const mayBeUncited = this.#ledger.all().some(({ state }) => state === "inherited" || state === "requested");
    if (citations === "mark" && mayBeUncited) await this.#deleteFilesInHistory(address);
    // A fetched file has no citation if its post was replaced, or was certified by an earlier release.
    const fetched = this.#ledger.all().filter((record) => "address" in record && record.address === address);
    await this.deleteUnused(fetched.map(({ digest }) => digest));
  }

  /** Deletes the files that were stored for a post, if that was long ago and the post is nowhere. */
  async deleteOrphans(): Promise<void> {
    await this.#ledger.load();
    const before = this.#store.clock.now() - ORPHAN_MS;
    const old = this.#ledger.all().filter((record) => record.state === "sent" && record.at < before);
    await this.deleteUnused(old.map(({ digest }) => digest));
  }

  /** Deletes the files of posts that have no citation, because an earlier release certified them. */
  async #deleteFilesInHistory(address: Address): Promise<void> {
    const posts = (await this.#store.call("conversations", [])).find((one) => one.address === address)?.posts ?? 0;
    for (let start = 0; start < posts; ) {
      const entries = await readEntries(this.#store, address, start, HISTORY_PAGE_MAX);
      const digests = entries.flatMap(({ content }) => readFiles(content).map(({ digest }) => digest));
      await this.deleteUnused(digests, "delete");
      start += entries.length || posts;
    }
  }

  /** Deletes those of these files that no post cites. Which posts cite an `inherited` file is not recorded. */
  async deleteUnused(digests: readonly string[], inherited: "spare" | "delete" = "spare"): Promise<void> {
    if (digests.length === 0) return;
    const store = this.#store;
    // Look in the order in which a post moves, so that it cannot be missed on its way.
    const contents = [...(await this.#unsentContents()), ...store.state.posts.map(({ content }) => content)];
    const inUse = new Set(contents.flatMap(filesInJson).map(({ digest }) => digest));
    const uncited = await findUncited((await store.opened).database, digests);
    const unused = uncited.filter((digest) => !inUse.has(digest));
    await this.#ledger.delete(unused, ({ state }) => state === "inherited" && inherited === "spare");
    this.#onChange();
  }
}
