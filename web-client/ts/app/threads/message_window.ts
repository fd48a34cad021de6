/** A cache of some consecutive messages of a thread, as a sliding window over their indexes. */
import type { StoredMessage, StoredThread } from "../../rules/messages/stored.js";
import type { ThreadStore } from "../messages/thread_store.js";

/** Whether a later commit may change a message's origin in a way that its row shows. */
const isOpen = ({ index, origin }: StoredMessage): boolean =>
  index >= 0 && (origin.kind === "passed-on" || (origin.kind === "post" && !origin.isCertified));

export class MessageWindow {
  readonly #store: ThreadStore;
  /** The indexes that the last call has read, with their messages. */
  #start = 0;
  #end = 0;
  #messages: readonly StoredMessage[] = [];
  #thread: StoredThread | undefined;

  constructor(store: ThreadStore) {
    this.#store = store;
  }

  /** Returns the messages from index `from` to before `to`, and forgets the others. Make one call at a time. */
  async read(thread: StoredThread, from: number, to: number): Promise<readonly StoredMessage[]> {
    const [store, { id }, before] = [this.#store, thread, this.#thread];
    const [start, end] = [Math.max(from, thread.first), Math.min(to, thread.next)];
    const holesIn = ({ first, next, graph }: StoredThread): number => next - first - graph.count;
    const overlaps =
      before !== undefined && holesIn(before) === holesIn(thread) && start < this.#end && this.#start < end;
    const [keptStart, keptEnd] = overlaps ? [Math.max(start, this.#start), Math.min(end, this.#end)] : [end, end];
    const kept: StoredMessage[] = [];
    for (const message of this.#messages) {
      if (message.index < keptStart || message.index >= keptEnd) continue;
      const changed = before?.revision !== thread.revision && isOpen(message) && (await store.at(id, message.index));
      // The same content object is not parsed again.
      kept.push(changed ? { ...changed, content: message.content } : message);
    }
    this.#messages = [...(await store.range(id, start, keptStart)), ...kept, ...(await store.range(id, keptEnd, end))];
    [this.#start, this.#end, this.#thread] = [start, end, thread];
    return this.#messages;
  }
}
