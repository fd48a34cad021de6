/**
 * Sends a thread's whole history to one device, the newest messages first. Start at `Transfers.begin`.
 *
 * A transfer is one stored cursor, and makes its posts only when the conversation has room. As entries of the outbox, they would be a
 * second copy of the thread. Every tab makes the same posts with the same keys, so it needs no lock, and survives a reload.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { HASHES_MAX } from "../../rules/content/message.js";
import { KEEP_MS } from "../../rules/delivery/entry.js";
import { refusesMessage } from "../../rules/delivery/wait.js";
import { TRANSFERS } from "../../rules/messages/keys.js";
import { signalContent } from "../../rules/messages/message.js";
import { historyOf, onePostOf } from "../../rules/messages/sharing.js";
import type { StoredThread } from "../../rules/messages/stored.js";
import type { HistoryRequest } from "../../rules/threads/types.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { storeOnce } from "../posts/store_once.js";
import { deviceOf } from "../users/devices.js";
import type { Sender } from "./members.js";
import { ThreadStore } from "./thread_store.js";

/** The part of a conversation's uncertified posts that a transfer may fill. New messages wait behind them. */
const WINDOW = 1 / 8;

interface Transfer extends Sender {
  readonly id: string;
  /** The thread's `next` when the transfer began. It covers the `total` indexes below, and has posted the first `done` of them. */
  readonly next: number;
  readonly total: number;
  readonly done: number;
  readonly since: number;
  readonly until: number;
}

const keyOf = ({ id, device }: Pick<Transfer, "id" | "device">): string => `${TRANSFERS}${id}/${device}`;

export class Transfers {
  readonly #endpoint: Endpoint;
  readonly #runs = new CoalescingTask(() => this.#postAll());
  /** The devices whose conversations have no room. */
  readonly #waiting = new Set<Address>();

  /** Use `endpoint.part(Transfers)`. It resumes the stored transfers. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    if (!endpoint.state.connection.isReadOnly) void this.#follow();
  }

  /** Resolves when the transfer is stored. */
  async begin({ id, first, next }: StoredThread, { device, from, post }: Sender, since: number): Promise<void> {
    const until = this.#endpoint.now() + KEEP_MS;
    const transfer: Transfer = { id, device, from, post, next, total: next - first, done: 0, since, until };
    await this.#endpoint.exemptValues.putIfAbsent(keyOf(transfer), transfer);
    this.#resume();
  }

  /** The transfers of a thread that have posts to make. */
  async of(id: string): Promise<HistoryRequest[]> {
    const all = await this.#endpoint.values.list<Transfer>(`${TRANSFERS}${id}/`);
    return all.map(([, { device, from, done, total }]) => ({ device, from, progress: { done, total } }));
  }

  /** Resolves when every post is made that can be made now. */
  flush(): Promise<unknown> {
    return this.#runs.idle();
  }

  async #follow(): Promise<void> {
    this.#resume();
    for await (const event of this.#endpoint.events()) {
      const hasRoom = event.kind === "post" && event.stage === "certified" && this.#waiting.delete(event.address);
      const isOnline = event.kind === "connection" && event.state === "online";
      // The tab that has begun a transfer may close before its end.
      const isStored = event.kind === "value" && event.key.startsWith(TRANSFERS);
      if (hasRoom || isOnline || isStored || event.kind === "missed") this.#resume();
    }
  }

  #resume(): void {
    this.#runs.run().catch(this.#endpoint.log.onFailure("sharing a history"));
  }

  async #postAll(): Promise<void> {
    const { values, log } = this.#endpoint;
    for (const [key, transfer] of await values.list<Transfer>(TRANSFERS))
      await this.#post(transfer).catch(async (thrown: unknown) => {
        log.failed("sharing a history", thrown, { conversation: transfer.device });
        if (refusesMessage(thrown)) await values.delete(key);
        else this.#waiting.add(transfer.device);
      });
  }

  async #post(transfer: Transfer): Promise<void> {
    const [endpoint, { id, device, post, next, total, since, until }] = [this.#endpoint, transfer];
    for (let start = transfer.done; start < total && endpoint.now() < until; ) {
      if (!this.#hasRoom(device)) return void this.#waiting.add(device);
      const { state = "active" } = (await deviceOf(endpoint, device)) ?? {};
      if (state === "retired" || state === "suspended") break;
      const covered = Math.min(total - start, HASHES_MAX);
      const read = (await endpoint.part(ThreadStore).range(id, next - start - covered, next - start)).reverse();
      const page = onePostOf(read);
      const end = next - 1 - (read[page.length]?.index ?? next - 1 - start - covered);
      const content = signalContent(historyOf(id, page, { start, end, total, since }));
      await storeOnce(endpoint, device, `threads/history/${id}/${post}/${start}`, content);
      const advance = (stored?: Transfer) => stored && { ...stored, done: Math.max(stored.done, end) };
      start = (await endpoint.exemptValues.update(keyOf(transfer), advance))?.done ?? total;
    }
    await endpoint.values.delete(keyOf(transfer));
  }

  #hasRoom(device: AgentAddress): boolean {
    const { state, address: own, limits } = this.#endpoint;
    const unfinished = state.posts.filter(({ address, author }) => address === device && author === own);
    return unfinished.length < WINDOW * limits.unfinishedPosts;
  }
}
