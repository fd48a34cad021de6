/**
 * Reads a history from the agent's store in pages. A history can be too long to read in one go and can grow while an
 * app reads it, so all pages come from one *snapshot*: the history as it was at the first read. Start at `History`.
 * `exportHistory` and `exportRange` write the pages to a file.
 */
import { withLazyContent } from "../rules/content/lazy_content.js";
import { ConclaveError, hasCode, invalidOptionsError } from "../rules/errors.js";
import type { EngineCaller } from "../owner/local_endpoint.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { bindMembers } from "../rules/util/proxy.js";
import {
  type CertifiedRecord,
  type CompletedReanchor,
  toHistoryEntry,
  readDescriptor,
} from "../rules/evidence/history_lines.js";
import type { HistoryCursor, HistorySnapshotEnd } from "../wasm/result_types.js";

/** The default number of posts per page. */
const HISTORY_PAGE_DEFAULT = 50;

/** The maximum number of posts per page. */
export const HISTORY_PAGE_MAX = 1_000;

/** The maximum number of snapshots kept for continuations. Beyond it, the least recently used is released. */
export const HISTORY_SNAPSHOTS_MAX = 64;

/** Options for reading a history. */
export interface HistoryOptions {
  /**
   * Starts reading after the post with this record hash, or after this many posts. By default, reading starts at the
   * first post.
   */
  readonly after?: string | number;
  /** The `next` value of the previous page, to continue in the same snapshot. Cannot be combined with `after`. */
  readonly continuation?: string;
  /**
   * Reads only the most recent posts, up to this many: 1 to 1,000. They are still returned oldest first. Cannot be
   * combined with `after` or `continuation`.
   */
  readonly last?: number;
  /** Maximum posts per page: 1 to 1,000. The default is the value of `last`, or 50 without it. */
  readonly limit?: number;
  /** Cancels the read. */
  readonly signal?: AbortSignal;
}

/** A page of a conversation's posts, in order. */
export interface HistoryPage {
  /** The page's posts, each freshly read from the store and verified. */
  readonly entries: readonly HistoryEntry[];
  /** The number of posts in the snapshot, that is, the posts that were certified when the first page was read. */
  readonly total: number;
  /** The `continuation` for the next page; `undefined` on the last page. It can be used more than once. */
  readonly next: string | undefined;
}

/** A request for one page of a history. The Rust side is in `src/endpoint/history.rs`. */
interface PageQuery {
  readonly start: { cursor: HistoryCursor } | { position: number } | { after: string } | { post: string };
  readonly author?: string | undefined;
  readonly end?: HistoryCursor;
  readonly head?: string | null;
}

/**
 * The header line of a page from the wasm module: where the history ends, its last record's hash, and where this page
 * starts and ends.
 */
interface PageHeader {
  readonly end: HistoryCursor;
  readonly head: string | null;
  readonly from: HistoryCursor;
  readonly next: HistoryCursor;
}

/** A page of a history as raw lines: the descriptor with the members, followed by records and re-anchors. */
export interface HistoryLines extends PageHeader {
  /** The line that identifies the conversation and its members. */
  readonly descriptor: string;
  readonly items: readonly string[];
}

interface HistorySnapshot extends HistorySnapshotEnd {
  readonly address: Address;
}

/**
 * Requests a page of lines from the tab that runs the engine, which verifies them as at start-up.
 *
 * @internal
 */
export async function readLines(
  client: EngineCaller,
  address: Address,
  query: PageQuery,
  limit: number,
  signal: AbortSignal | undefined,
): Promise<HistoryLines> {
  signal?.throwIfAborted();
  const [first = "", descriptor = "", ...items] = (
    await client.call("history", [address, JSON.stringify({ ...query, limit })], signal)
  ).split("\n");
  return { ...(JSON.parse(first) as PageHeader), descriptor, items };
}

/** Builds the query for a position in a snapshot. */
function snapshotQuery({ end, head }: HistorySnapshotEnd, cursor: HistoryCursor): PageQuery {
  return { start: { cursor }, end, head };
}

/**
 * Builds the query for the next page.
 *
 * @throws {@link ConclaveError} `corrupt` if this page is empty: reading would not advance, and missing posts would go
 * unnoticed.
 */
function nextPageQuery(snapshot: HistorySnapshot, { next, items }: HistoryLines): PageQuery {
  if (items.length === 0)
    throw new ConclaveError("corrupt", `the store returned only ${next[0]} of ${snapshot.end[0]} posts`);
  return snapshotQuery(snapshot, next);
}

/** Returns whether a position is at or past the end of a snapshot. */
function isAtSnapshotEnd({ end }: HistorySnapshot, [records, reanchors]: HistoryCursor): boolean {
  return records >= end[0] && reanchors >= end[1];
}

/** The history snapshots that an endpoint's continuations (next-page tokens) refer to. */
export class HistorySnapshotCache {
  readonly #byId = new Map<string, HistorySnapshot>();

  /** Encodes a snapshot id and a position as a continuation. */
  encodeContinuation(id: string, cursor: HistoryCursor): string {
    return `${id}.${cursor.join(".")}`;
  }

  add(snapshot: HistorySnapshot): string {
    const id = crypto.randomUUID();
    this.#byId.set(id, snapshot);
    if (this.#byId.size > HISTORY_SNAPSHOTS_MAX) {
      const [oldest] = this.#byId.keys();
      if (oldest !== undefined) this.#byId.delete(oldest);
    }
    return id;
  }

  /**
   * Decodes a continuation into its snapshot and position.
   *
   * @throws {@link ConclaveError} `invalid-options` if the snapshot has been released or belongs to another
   *   conversation.
   */
  resume(continuation: string, address: Address): { id: string; snapshot: HistorySnapshot; cursor: HistoryCursor } {
    const [id = "", records, reanchors] = typeof continuation === "string" ? continuation.split(".") : [];
    const snapshot = this.#byId.get(id);
    const cursor = [Number(records), Number(reanchors)] as const;
    if (snapshot?.address !== address || !cursor.every(isNonNegativeInteger)) {
      throw invalidOptionsError(
        "the continuation was released or belongs to another history; start again from the first page",
      );
    }
    // Mark the snapshot as most recently used.
    this.#byId.delete(id);
    this.#byId.set(id, snapshot);
    return { id, snapshot, cursor };
  }

  release(continuation: string): void {
    this.#byId.delete(String(continuation).split(".", 1)[0] ?? "");
  }
}

/** @internal */
export function isNonNegativeInteger(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function checkPageSize(option: string, size: number): void {
  if (!isNonNegativeInteger(size) || size < 1 || size > HISTORY_PAGE_MAX)
    throw invalidOptionsError(`\`${option}\` must be an integer from 1 to ${HISTORY_PAGE_MAX}`);
}

/**
 * A read of a conversation's history. Await it to get the first page, or iterate it to get every post, loaded page by
 * page. It reads one snapshot, so posts certified in the meantime appear only in the next read.
 *
 * @example
 * ```ts
 * for await (const post of endpoint.history("agent:bob")) console.log(post.author, post.content);
 *
 * const { entries: recent } = await endpoint.history("agent:bob", { last: 20 });
 *
 * let page = await endpoint.history("agent:bob", { limit: 20 });
 * while (page.next !== undefined) page = await endpoint.history("agent:bob", { continuation: page.next, limit: 20 });
 * ```
 */
export class History implements Promise<HistoryPage>, AsyncIterable<HistoryEntry> {
  readonly [Symbol.toStringTag] = "History";
  readonly #client: EngineCaller;
  readonly #snapshots: HistorySnapshotCache;
  readonly #address: Address;
  readonly #options: HistoryOptions;
  readonly #isLazy: boolean;
  #first: Promise<HistoryPage> | undefined;

  /**
   * Creates a read of a history. Apps use `Endpoint.history` instead. `isLazy` is true in a Durable Object, where post
   * content is parsed on demand to save memory.
   *
   * @internal
   */
  constructor(
    client: EngineCaller,
    snapshots: HistorySnapshotCache,
    address: Address,
    options: HistoryOptions,
    { isLazy = false } = {},
  ) {
    bindMembers(this);
    this.#client = client;
    this.#snapshots = snapshots;
    this.#address = address;
    this.#options = { ...options };
    this.#isLazy = isLazy;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- `await` reads one page.
  then<A = HistoryPage, B = never>(
    onPage?: ((page: HistoryPage) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#first ??= this.#readPage(this.#options);
    return this.#first.then(onPage, onError);
  }

  catch<B = never>(onError?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<HistoryPage | B> {
    return this.then(undefined, onError);
  }

  finally(onEnd?: (() => void) | null): Promise<HistoryPage> {
    return this.then().finally(onEnd);
  }

  /** Yields every post of the snapshot. Releases the snapshot when the loop finishes or exits early. */
  async *[Symbol.asyncIterator](): AsyncGenerator<HistoryEntry, undefined, undefined> {
    const { after: _after, last: _last, ...again } = this.#options;
    let page = await this.#readPage(this.#options);
    const { next: first } = page;
    try {
      for (;;) {
        yield* page.entries;
        if (page.next === undefined) return undefined;
        page = await this.#readPage({ ...again, continuation: page.next });
      }
    } finally {
      if (first !== undefined && this.#options.continuation === undefined) this.#snapshots.release(first);
    }
  }

  async #readPage(options: HistoryOptions): Promise<HistoryPage> {
    const { after, continuation, last, limit = last ?? HISTORY_PAGE_DEFAULT, signal } = options;
    const address = this.#address;
    if (typeof address !== "string") throw new ConclaveError("invalid-address", "the address must be a string");
    if (last !== undefined) {
      checkPageSize("last", last);
      if (after !== undefined || continuation !== undefined)
        throw invalidOptionsError("`last` cannot be combined with `after` or `continuation`");
    }
    checkPageSize("limit", limit);
    if (
      after !== undefined &&
      (continuation !== undefined || (typeof after !== "string" && !isNonNegativeInteger(after)))
    ) {
      throw invalidOptionsError(
        "`after` must be a record hash or a number of posts, and cannot be combined with `continuation`",
      );
    }
    const resumed = continuation === undefined ? undefined : this.#snapshots.resume(continuation, address);
    let query: PageQuery;
    if (resumed !== undefined) query = snapshotQuery(resumed.snapshot, resumed.cursor);
    else if (last !== undefined) query = await this.#buildTailQuery(last, signal);
    else query = { start: typeof after === "string" ? { after } : { position: after ?? 0 } };
    const entries: HistoryEntry[] = [];
    for (;;) {
      const lines = await this.#read(query, limit - entries.length, signal);
      if (lines === undefined) return { entries, total: 0, next: undefined };
      const { end, head, from, next, descriptor, items } = lines;
      const snapshot = resumed?.snapshot ?? { address, end, head };
      const { members } = readDescriptor(descriptor);
      let [position] = from;
      for (const line of items) {
        const item = JSON.parse(line) as CertifiedRecord | CompletedReanchor;
        if (item.kind !== "certified_record") continue;
        const entry = toHistoryEntry(item, position++, members);
        entries.push(this.#isLazy ? withLazyContent(entry, JSON.stringify(entry.content)) : entry);
      }
      // If no posts remain, only re-anchors, report this page as the last one.
      if (next[0] >= end[0]) return { entries, total: end[0], next: undefined };
      if (entries.length >= limit) {
        const id = resumed?.id ?? this.#snapshots.add(snapshot);
        return { entries, total: end[0], next: this.#snapshots.encodeContinuation(id, next) };
      }
      query = nextPageQuery(snapshot, lines);
    }
  }

  /** Builds the query for the most recent posts. A read beyond the end loads no posts, but reports where the end is. */
  async #buildTailQuery(count: number, signal: AbortSignal | undefined): Promise<PageQuery> {
    const beyond = await this.#read({ start: { position: Number.MAX_SAFE_INTEGER } }, 1, signal);
    if (beyond === undefined) return { start: { position: 0 } };
    const { end, head } = beyond;
    return { start: { position: Math.max(end[0] - count, 0) }, end, head };
  }

  /** Reads one page of lines, or resolves with `undefined` if the conversation has not started. */
  #read(query: PageQuery, limit: number, signal: AbortSignal | undefined): Promise<HistoryLines | undefined> {
    return readLines(this.#client, this.#address, query, limit, signal).catch((thrown: unknown) => {
      // A read by position does not refer to a specific post, so `not-found` can only mean that the conversation does
      // not exist.
      if ("position" in query.start && hasCode(thrown, "not-found")) return undefined;
      throw thrown;
    });
  }
}

/** @internal Reads a run of posts, without keeping a continuation that could evict one of the app's. */
export async function readEntries(
  client: EngineCaller,
  address: Address,
  after: number,
  limit: number,
): Promise<readonly HistoryEntry[]> {
  return (await new History(client, new HistorySnapshotCache(), address, { after, limit })).entries;
}

/**
 * The number of items that an export requests at a time. Kept small because the wasm module copies each page several
 * times, and its memory never shrinks.
 */
const EXPORT_PAGE = 25;

const EXPORT_TYPE = "application/jsonl";

const isRecord = (line: string): boolean =>
  (JSON.parse(line) as CertifiedRecord | CompletedReanchor).kind === "certified_record";

const linesToBlob = (lines: readonly string[]): Blob => new Blob(lines.map((line) => `${line}\n`));

/**
 * Exports a bare history, without the signed ending that `export_conversation.ts` adds. Covers the history up to
 * `upTo`, or all of it by default. The file is assembled from blobs, which the browser can keep on disk instead of in
 * memory.
 *
 * @internal
 */
export async function exportHistory(
  client: EngineCaller,
  address: Address,
  signal: AbortSignal | undefined,
  upTo?: HistorySnapshotEnd,
): Promise<Blob> {
  const parts: Blob[] = [];
  let query: PageQuery = upTo === undefined ? { start: { position: 0 } } : snapshotQuery(upTo, [0, 0]);
  for (;;) {
    const page = await readLines(client, address, query, EXPORT_PAGE, signal);
    const { end, head, next, descriptor, items } = page;
    const lines = parts.length === 0 ? [descriptor, ...items] : items;
    parts.push(linesToBlob(lines));
    const snapshot = { address, end, head };
    if (isAtSnapshotEnd(snapshot, next)) return new Blob(parts, { type: EXPORT_TYPE });
    query = nextPageQuery(snapshot, page);
  }
}

/**
 * Exports the descriptor, the records at the positions `from` to `to` inclusive, and the re-anchors between them.
 *
 * @throws {@link ConclaveError} `not-found` if the history has no post at `to`.
 * @internal
 */
export async function exportRange(
  client: EngineCaller,
  address: Address,
  from: number,
  to: number,
  signal: AbortSignal | undefined,
): Promise<{ descriptor: string; history: Blob }> {
  const parts: Blob[] = [];
  let query: PageQuery = { start: { position: from } };
  for (let position = from; ; ) {
    // Any item may be a record, so never request more items than there are records left.
    const page = await readLines(client, address, query, Math.min(to + 1 - position, EXPORT_PAGE), signal);
    const { end, head, next, descriptor, items } = page;
    if (to >= end[0]) throw new ConclaveError("not-found", `the history has no certified post at position ${to}`);
    // Skip any re-anchors that precede the first record.
    const first = position === from ? items.findIndex(isRecord) : 0;
    if (first >= 0) parts.push(linesToBlob(items.slice(first)));
    [position] = next;
    if (position > to) return { descriptor, history: new Blob([`${descriptor}\n`, ...parts], { type: EXPORT_TYPE }) };
    query = nextPageQuery({ address, end, head }, page);
  }
}
