/** The loaded messages of a thread: a sliding window over their indexes, and a cache of what is in it. */
import { reachOf, type StoredMessage, type StoredThread } from "../../rules/messages/stored.js";
import type { ThreadStore } from "../messages/thread_store.js";

/** By how many messages the window may grow, so that no message is missing between the loaded ones. */
const REACH_MAX = 500;

/** How a read moves the window. `newest` is the last page, and `at` the page around a message's index. */
export type Move = "stay" | "older" | "newer" | "newest" | { readonly at: number };

/** The indexes from `start` to before `end`. */
type Range = Readonly<Record<"start" | "end", number>>;

/** Whether a later commit may change a message's origin in a way that its row shows. */
const isOpen = ({ index, origin }: StoredMessage): boolean =>
  index >= 0 && (origin.kind === "passed-on" || (origin.kind === "post" && !origin.isCertified));

const holesIn = ({ first, next, graph }: StoredThread): number => next - first - graph.count;

export class MessageWindow {
  readonly #store: ThreadStore;
  readonly #pageSize: number;
  /** It has no end while it follows the new messages. A start below `first` leaves room for a history that is still to come. */
  #wanted: Range | undefined;
  /** The window grows by itself only down to this index. */
  #floor = 0;
  /** What the last call has read. */
  #cached: (Range & { readonly thread: StoredThread; readonly messages: readonly StoredMessage[] }) | undefined;

  constructor(store: ThreadStore, pageSize: number) {
    this.#store = store;
    this.#pageSize = pageSize;
  }

  /** Moves the window, and returns its messages. Make one call at a time. */
  async read(thread: StoredThread | undefined, move: Move) {
    if (this.#cached && this.#cached.thread.firstHash !== thread?.firstHash) this.#cached = this.#wanted = undefined;
    const { first = 0, next = 0 } = thread ?? {};
    const size = this.#pageSize;
    let { start, end } = (move !== "newest" && this.#wanted) || { start: next - size, end: Infinity };
    if (move === "older" && start > first) start -= size;
    if (move === "newer") end += size;
    if (typeof move === "object") [start, end] = [move.at - size / 2, move.at + size / 2];
    if (start !== this.#wanted?.start) this.#floor = start - REACH_MAX;
    const load = async () => (thread ? this.#load(thread, Math.max(start, first), Math.min(end, next)) : []);
    let messages = await load();
    // All messages of the page may have been discarded.
    const reach = () =>
      Math.max(messages.length === 0 && start > first ? start - size : reachOf(messages, start), this.#floor);
    while (reach() < start) {
      start = reach();
      messages = await load();
    }
    this.#wanted = { start, end: end >= next ? Infinity : end };
    return { messages, hasOlder: start > first, hasNewer: end < next };
  }

  async #load(thread: StoredThread, start: number, end: number): Promise<readonly StoredMessage[]> {
    const [store, { id }, old] = [this.#store, thread, this.#cached];
    const overlaps = old && holesIn(old.thread) === holesIn(thread) && start < old.end && old.start < end;
    const [keptStart, keptEnd] = overlaps ? [Math.max(start, old.start), Math.min(end, old.end)] : [end, end];
    const kept: StoredMessage[] = [];
    for (const message of old?.messages ?? []) {
      if (message.index < keptStart || message.index >= keptEnd) continue;
      const changed =
        old?.thread.revision !== thread.revision && isOpen(message) && (await store.at(id, message.index));
      // The same content object is not parsed again.
      kept.push(changed ? { ...changed, content: message.content } : message);
    }
    const messages = [...(await store.range(id, start, keptStart)), ...kept, ...(await store.range(id, keptEnd, end))];
    this.#cached = { start, end, thread, messages };
    return messages;
  }
}
