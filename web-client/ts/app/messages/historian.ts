/**
 * Handles the requests for a thread's old messages, on both sides: a new device asks, and a member consents. `transfers.ts` then
 * sends them. `rules/messages/sharing.ts` has the record.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { partyOf } from "../../rules/addresses.js";
import { type History, MESSAGES_BYTES_MAX, type ThreadName } from "../../rules/content/message.js";
import { ConclaveError } from "../../rules/errors.js";
import { keysOf } from "../../rules/messages/keys.js";
import { signalContent } from "../../rules/messages/message.js";
import {
  needsHistory,
  NO_SHARING,
  openRequests,
  progressOf,
  type Request,
  type Sharing,
  sinceIn,
  withAnswered,
  withRequest,
  withTransfer,
} from "../../rules/messages/sharing.js";
import { hasListedAlways, type StoredThread } from "../../rules/messages/stored.js";
import type { ThreadState } from "../../rules/threads/types.js";
import type { AgentAddress } from "../../rules/types.js";
import { Directory } from "../users/directory.js";
import { isAccepted, type Sender, sendSignal } from "./members.js";
import { sinceOf } from "./presence.js";
import { chargeAnswer } from "./quotas.js";
import { ThreadStore } from "./thread_store.js";
import { Transfers } from "./transfers.js";

/** The requests of the own user's devices. */
const OWN = "threads/sharing";

/** What a history that is shared without consent costs its asker, for each message. */
const MESSAGE_BYTES = MESSAGES_BYTES_MAX / 16;

export class Historian {
  readonly #endpoint: Endpoint;
  readonly #store: ThreadStore;

  /** Use `endpoint.part(Historian)`. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#store = endpoint.part(ThreadStore);
  }

  /** This device's `since` in a thread. */
  async since(id: string): Promise<number> {
    return sinceIn(await this.#get(keysOf(id).sharing), await sinceOf(this.#endpoint));
  }

  /** Asks the other members for the history, if this device may lack one and has not asked lately. */
  async ask(id: string, { members }: ThreadName): Promise<void> {
    const endpoint = this.#endpoint;
    const key = keysOf(id).sharing;
    const since = await this.since(id);
    const sharing = await this.#get(key);
    if (!needsHistory(sharing, since, endpoint.now())) return;
    const want = signalContent({ kind: "want", thread: id, hashes: null });
    for (const member of members.filter((one) => one !== partyOf(endpoint)))
      await sendSignal(endpoint, member, `threads/want/${id}/${sharing.askedAt ?? 0}`, want);
    await this.#change(key, (stored) => ({ ...stored, askedAt: endpoint.now() }));
  }

  /** A device asks for one thread. A device of the own user asks for all. */
  async takeRequest(named: StoredThread | undefined, asker: Sender): Promise<void> {
    const endpoint = this.#endpoint;
    const thread = asker.from === partyOf(endpoint) ? undefined : named;
    if (thread !== undefined && hasListedAlways(thread, asker.device)) return;
    const key = thread === undefined ? OWN : keysOf(thread.id).sharing;
    const request = { ...asker, at: endpoint.now(), isOpen: true };
    const { requests } = await this.#change(key, (stored) => withRequest(stored, request));
    const isOpen = requests.some(({ post, isOpen }) => post === asker.post && isOpen);
    if (!endpoint.sharesHistoryWithMembers || !isOpen) return;
    if (thread !== undefined && !(await isAccepted(endpoint, thread))) return;
    const threads = thread === undefined ? await this.#store.all() : [thread];
    const count = threads.reduce((sum, { graph }) => sum + graph.count, 0);
    // Over the quota, the request waits for a person.
    if ((await chargeAnswer(endpoint, asker, count * MESSAGE_BYTES)) !== "full") await this.#share(key, threads, asker);
  }

  /**
   * Answers a device's open request.
   *
   * @throws `not-found` if it has none.
   */
  async answer(id: string, device: AgentAddress, isShared: boolean): Promise<void> {
    const request = (await this.#requests(id)).find((one) => one.device === device);
    if (request === undefined) throw new ConclaveError("not-found", `${device} has not asked for this history`);
    const key = request.from === partyOf(this.#endpoint) ? OWN : keysOf(id).sharing;
    const threads = isShared ? (await this.#store.all()).filter((thread) => key === OWN || thread.id === id) : [];
    await this.#share(key, threads, request);
  }

  /** Records a stored post of a transfer. A device of the own user hands on its `since`, if it vouches for every old message. */
  async takeTransfer(id: string, { device, from }: Sender, transfer: NonNullable<History["transfer"]>): Promise<void> {
    const endpoint = this.#endpoint;
    const thread = await this.#store.get(id);
    if (thread === undefined) return;
    const instead = from === partyOf(endpoint) && thread.unvouched === 0 ? await sinceOf(endpoint) : undefined;
    const sender = { device, from, at: endpoint.now() };
    await this.#change(keysOf(id).sharing, (stored) => withTransfer(stored, sender, transfer, instead));
  }

  /** What a thread shows of all this. */
  async stateOf(id: string): Promise<Pick<ThreadState, "historyRequests" | "historyProgress">> {
    const requests = await this.#requests(id);
    const running = await this.#endpoint.part(Transfers).of(id);
    const asking = requests.filter(({ device }) => !running.some((one) => one.device === device));
    return {
      historyRequests: [...asking.map(({ device, from }) => ({ device, from, progress: undefined })), ...running],
      historyProgress: progressOf(await this.#get(keysOf(id).sharing), partyOf(this.#endpoint), this.#endpoint.now()),
    };
  }

  async #requests(id: string): Promise<Request[]> {
    const endpoint = this.#endpoint;
    const requests: Request[] = [];
    for (const key of [OWN, keysOf(id).sharing])
      for (const request of openRequests(await this.#get(key), endpoint.now()))
        if (!(await Directory.of(endpoint).findRetired(request.device))) requests.push(request);
    return requests;
  }

  async #share(key: string, threads: readonly StoredThread[], asker: Sender): Promise<void> {
    for (const thread of threads)
      await this.#endpoint.part(Transfers).begin(thread, asker, await this.since(thread.id));
    await this.#change(key, (stored) => withAnswered(stored, asker.device));
  }

  async #get(key: string): Promise<Sharing> {
    return (await this.#endpoint.values.get<Sharing>(key)) ?? NO_SHARING;
  }

  async #change(key: string, change: (stored: Sharing) => Sharing): Promise<Sharing> {
    return (await this.#endpoint.exemptValues.update<Sharing>(key, (stored = NO_SHARING) => change(stored))) as Sharing;
  }
}
