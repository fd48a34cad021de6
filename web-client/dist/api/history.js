/** Reads a conversation from the agent's own store: by pages of one snapshot, post by post, or as an export. */
import { HistoryError } from "../errors.js";
import { bindMembers } from "../util/proxy.js";
import { entryOf, readDescriptor } from "./certified.js";
/** The default number of posts per page. */
export const HISTORY_PAGE_DEFAULT = 50;
/** The maximum number of posts per page. */
export const HISTORY_PAGE_MAX = 1_000;
/** The maximum number of snapshots kept for continuations. Beyond it, the least recently used is released. */
export const HISTORY_SNAPSHOTS_MAX = 64;
/**
 * Requests a page of lines from the store's owner, which verifies them as at start-up.
 *
 * @internal
 */
export async function readLines(client, address, query, limit, signal) {
  signal?.throwIfAborted();
  const [first = "", descriptor = "", ...items] = (
    await client.request("history", [address, JSON.stringify({ ...query, limit })], signal)
  ).split("\n");
  return { ...JSON.parse(first), descriptor, items };
}
/** Builds the query for a position in a snapshot. */
function within({ end, head }, place) {
  return { start: { place }, end, head };
}
/**
 * Builds the query for the next page.
 *
 * @throws {@link HistoryError} `corrupt` if this page is empty: reading would not advance, and missing posts would go
 * unnoticed.
 */
function following(snapshot, { next, items }) {
  if (items.length === 0)
    throw new HistoryError("corrupt", `the store gives nothing after ${next[0]} of ${snapshot.end[0]} posts`);
  return within(snapshot, next);
}
/** Whether a position is at or past the end of a snapshot. */
function isEnd({ end }, [records, reanchors]) {
  return records >= end[0] && reanchors >= end[1];
}
/** The snapshots that an endpoint's continuations refer to. */
export class Snapshots {
  #held = new Map();
  /** Encodes a snapshot id and a position as a continuation. */
  continuation(id, place) {
    return `${id}.${place.join(".")}`;
  }
  hold(snapshot) {
    const id = crypto.randomUUID();
    this.#held.set(id, snapshot);
    if (this.#held.size > HISTORY_SNAPSHOTS_MAX) {
      const [oldest] = this.#held.keys();
      if (oldest !== undefined) this.#held.delete(oldest);
    }
    return id;
  }
  /** @throws {@link HistoryError} `invalid-continuation` if it was released or is for another conversation. */
  resume(continuation, address) {
    const [id = "", records, reanchors] = typeof continuation === "string" ? continuation.split(".") : [];
    const snapshot = this.#held.get(id);
    const place = [Number(records), Number(reanchors)];
    if (snapshot?.address !== address || !place.every(isCount)) {
      throw new HistoryError(
        "invalid-continuation",
        "the continuation was released, or is not of this history; read its first page again",
      );
    }
    // Mark the snapshot as most recently used.
    this.#held.delete(id);
    this.#held.set(id, snapshot);
    return { id, snapshot, place };
  }
  release(continuation) {
    this.#held.delete(String(continuation).split(".", 1)[0] ?? "");
  }
}
function isCount(value) {
  return Number.isSafeInteger(value) && value >= 0;
}
/**
 * A read of a conversation's history. Await it to get the first page, or iterate it to get every post, loaded page by
 * page. It reads one snapshot, so posts certified in the meantime appear only in the next read.
 *
 * @example
 * ```ts
 * for await (const post of endpoint.history("agent:bob")) console.log(post.author, post.content);
 *
 * let page = await endpoint.history("agent:bob", { limit: 20 });
 * while (page.next !== undefined) page = await endpoint.history("agent:bob", { continuation: page.next, limit: 20 });
 * ```
 */
export class History {
  [Symbol.toStringTag] = "History";
  #client;
  #snapshots;
  #address;
  #options;
  #first;
  /**
   * Use `Endpoint.history` instead.
   *
   * @internal
   */
  constructor(client, snapshots, address, options) {
    bindMembers(this);
    this.#client = client;
    this.#snapshots = snapshots;
    this.#address = address;
    this.#options = { ...options };
  }
  then(onPage, onError) {
    this.#first ??= this.#page(this.#options);
    return this.#first.then(onPage, onError);
  }
  catch(onError) {
    return this.then(undefined, onError);
  }
  finally(onEnd) {
    return this.then().finally(onEnd);
  }
  /** Yields every post of the snapshot. Releases the snapshot when the loop ends or is left early. */
  async *[Symbol.asyncIterator]() {
    const { after: _, ...again } = this.#options;
    let page = await this.#page(this.#options);
    const { next: first } = page;
    try {
      for (;;) {
        yield* page.entries;
        if (page.next === undefined) return undefined;
        page = await this.#page({ ...again, continuation: page.next });
      }
    } finally {
      if (first !== undefined && this.#options.continuation === undefined) this.#snapshots.release(first);
    }
  }
  async #page({ after, continuation, limit = HISTORY_PAGE_DEFAULT, signal }) {
    const address = this.#address;
    if (typeof address !== "string") throw new HistoryError("invalid-address", "an address is a string");
    if (!isCount(limit) || limit < 1 || limit > HISTORY_PAGE_MAX) {
      throw new HistoryError("invalid-options", `\`limit\` is not a whole number from 1 to ${HISTORY_PAGE_MAX}`);
    }
    if (after !== undefined && (continuation !== undefined || (typeof after !== "string" && !isCount(after)))) {
      throw new HistoryError(
        "invalid-options",
        "`after` is a record hash or a number of posts, without `continuation`",
      );
    }
    const resumed = continuation === undefined ? undefined : this.#snapshots.resume(continuation, address);
    let query =
      resumed !== undefined
        ? within(resumed.snapshot, resumed.place)
        : { start: typeof after === "string" ? { after } : { position: after ?? 0 } };
    const entries = [];
    for (;;) {
      const lines = await readLines(this.#client, address, query, limit - entries.length, signal).catch((thrown) => {
        // A read by position names no post, so only the conversation can be missing.
        if (!("position" in query.start && thrown instanceof HistoryError && thrown.code === "not-found")) throw thrown;
      });
      if (lines === undefined) return { entries, total: 0, next: undefined };
      const { end, head, from, next, descriptor, items } = lines;
      const snapshot = resumed?.snapshot ?? { address, end, head };
      const { members } = readDescriptor(descriptor);
      let [position] = from;
      for (const line of items) {
        const item = JSON.parse(line);
        if (item.kind === "certified_record") entries.push(entryOf(item, position++, members));
      }
      // Do not offer another page if only re-anchors remain.
      if (next[0] >= end[0]) return { entries, total: end[0], next: undefined };
      if (entries.length >= limit) {
        const id = resumed?.id ?? this.#snapshots.hold(snapshot);
        return { entries, total: end[0], next: this.#snapshots.continuation(id, next) };
      }
      query = following(snapshot, lines);
    }
  }
}
/** The number of items that an export requests at a time. The store's owner may return fewer. */
const EXPORT_PAGE = 200;
/**
 * Exports a bare history, by default all of it. Builds the file from blobs, which the browser may keep out of memory.
 *
 * @internal
 */
export async function exportHistory(client, address, signal, upTo) {
  const parts = [];
  let query = upTo === undefined ? { start: { position: 0 } } : within(upTo, [0, 0]);
  for (;;) {
    const page = await readLines(client, address, query, EXPORT_PAGE, signal);
    const { end, head, next, descriptor, items } = page;
    const lines = parts.length === 0 ? [descriptor, ...items] : items;
    parts.push(new Blob(lines.map((line) => `${line}\n`)));
    const snapshot = { address, end, head };
    if (isEnd(snapshot, next)) return new Blob(parts, { type: "application/jsonl" });
    query = following(snapshot, page);
  }
}
