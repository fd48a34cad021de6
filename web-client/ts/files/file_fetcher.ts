/**
 * Finds the files that a page should fetch, because the deployment deletes them after a while (decision 0064). It
 * *reviews* each source (an author in a conversation) at startup, and again once an obstacle has gone. In between, it
 * takes each new post's files from its event. Start at `#review`.
 */
import type { RawEvent } from "../owner/raw_events.js";
import { knownAgents } from "../rules/known_agents.js";
import { errorFields } from "../rules/log/line.js";
import { forEachConcurrent } from "../rules/util/for_each_concurrent.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import { Semaphore } from "../rules/util/semaphore.js";
import { backoffMs, HOUR_MS } from "../rules/util/time.js";
import { LIST_PREFIX } from "../users/device_directory.js";
import { type FileSource, listFiles, listSources } from "./citations.js";
import { type DownloaderParts, FileDownloader } from "./file_downloader.js";
import { filesInJson, isWanted, type SealedFile } from "./rules/file_records.js";

/** The number of files that are fetched at a time. Each is held in memory. */
const CONCURRENT_FETCHES = 2;
const RETRY_MS = { first: 10_000, longest: HOUR_MS };

const sourceKey = ({ address, author }: FileSource): string => `${address} ${author}`;

export class FileFetcher {
  readonly downloader: FileDownloader;
  readonly #parts: DownloaderParts;
  readonly #reviews = new KeyedQueue<string>();
  /** Each source queues only a few files here at a time, so one with a long backlog cannot hold up the others. */
  readonly #lanes = new Semaphore(CONCURRENT_FETCHES);
  /** The number of reviews that are queued or running for each source. */
  readonly #reviewing = new Map<string, number>();
  /** The sources whose author is a stranger, blocked, retired or unaccepted. */
  readonly #distrusted = new Map<string, FileSource>();
  /** The sources whose last review failed. */
  readonly #failed = new Map<string, FileSource>();
  #hasListedSources = false;
  #failures = 0;
  #cancelRetry: (() => void) | undefined;

  constructor(parts: DownloaderParts) {
    this.#parts = parts;
    this.downloader = new FileDownloader(parts);
    const { store } = parts;
    store.listen((event) => event.kind === "unloaded" || this.#onEvent(event));
    void store.closed.then(() => this.#cancelRetry?.());
    this.#reviewAll().catch((error: unknown) => this.#logFailure(error));
  }

  /** Returns whether a source's missing files may be stored any moment now. */
  isFetchingFrom(source: FileSource): boolean {
    return !this.#hasListedSources || this.#reviewing.has(sourceKey(source));
  }

  #onEvent(event: RawEvent): void {
    if (event.kind === "connection" && event.state === "online") this.#retry();
    const isOwnPost = event.kind === "post" && event.author === this.#parts.store.address;
    // Posting to a conversation makes its members known, which no other event reports.
    const hasPosted = isOwnPost && [...this.#distrusted.values()].some(({ address }) => address === event.address);
    if (hasPosted || event.kind === "contacts" || (event.kind === "value" && event.key.startsWith(LIST_PREFIX)))
      this.#reconsider().catch((error: unknown) => this.#logFailure(error));
    const files = event.kind === "post" ? filesInJson(event.content) : [];
    if (event.kind === "post" && files.length > 0) this.#review(event, files);
  }

  async #reviewAll(): Promise<void> {
    const { store, onChange } = this.#parts;
    try {
      for await (const source of listSources((await store.opened).database)) this.#review(source);
    } finally {
      this.#hasListedSources = true;
      onChange();
    }
  }

  /** Reviews the distrusted sources whose authors are known by now. */
  async #reconsider(): Promise<void> {
    if (this.#distrusted.size === 0) return;
    const known = knownAgents(await this.#parts.store.call("contacts", []));
    for (const [key, source] of this.#distrusted)
      if (known.has(source.author) && this.#distrusted.delete(key)) this.#review(source);
  }

  #retry(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    const failed = [...this.#failed.values()];
    this.#failed.clear();
    for (const source of failed) this.#review(source);
  }

  /** Fetches the files of one of a source's posts, or else all of the source's files that are missing. */
  #review({ address, author }: FileSource, ofPost?: readonly SealedFile[]): void {
    const { store, ledger, onChange } = this.#parts;
    const source = { address, author };
    const key = sourceKey(source);
    // The source is reviewed as a whole once the obstacle has gone.
    const isPostponed = (): boolean => this.#distrusted.has(key) || this.#failed.has(key);
    const fetch = this.downloader.startFetching(source);
    const fetchOne = async (file: SealedFile): Promise<void> => {
      if (isPostponed()) return;
      const result = await fetch(file).catch((error: unknown) => this.#retryLater(source, error));
      if (result === "distrusted") this.#distrusted.set(key, source);
      if (result === "done") this.#failures = 0;
    };
    const fetchMissing = async (): Promise<void> => {
      await ledger.load();
      for await (const files of ofPost ? [ofPost] : this.#filesOf(source)) {
        if (isPostponed()) return;
        const missing = files.filter((file) => isWanted(ledger.get(file)));
        await forEachConcurrent(missing.values(), (file) => this.#lanes.run(store.ended, () => fetchOne(file)));
      }
    };
    this.#reviewing.set(key, (this.#reviewing.get(key) ?? 0) + 1);
    void this.#reviews
      .run(key, fetchMissing)
      .catch((error: unknown) => this.#retryLater(source, error))
      .then(() => {
        const left = (this.#reviewing.get(key) ?? 1) - 1;
        if (left > 0) this.#reviewing.set(key, left);
        else this.#reviewing.delete(key);
        if (left === 0) onChange();
      });
  }

  async *#filesOf(source: FileSource): AsyncGenerator<readonly SealedFile[]> {
    const { store } = this.#parts;
    // Take the uncertified posts first, so that one which is certified meanwhile is not missed.
    const uncertified = store.state.posts.filter((post) => sourceKey(post) === sourceKey(source));
    yield* listFiles((await store.opened).database, source);
    yield uncertified.flatMap(({ content }) => filesInJson(content));
  }

  #retryLater(source: FileSource, error: unknown): undefined {
    const { store } = this.#parts;
    if (store.ended.aborted) return;
    this.#logFailure(error);
    this.#failed.set(sourceKey(source), source);
    this.#cancelRetry ??= store.clock.startTimer(() => this.#retry(), backoffMs(RETRY_MS, (this.#failures += 1)));
  }

  #logFailure(error: unknown): void {
    this.#parts.store.log.debug("attachment not fetched", errorFields(error));
  }
}
