/** Asks for the messages that are named and absent, and answers such requests where that needs nobody's consent. */
import type { Endpoint } from "../../endpoint/index.js";
import { hashOf } from "../../rules/approvals/check.js";
import { HASHES_MAX, MESSAGES_BYTES_MAX, type ThreadName } from "../../rules/content/message.js";
import { keysOf } from "../../rules/messages/keys.js";
import { signalContent } from "../../rules/messages/message.js";
import { historyOf, onePostOf } from "../../rules/messages/sharing.js";
import { mayRepair, type StoredMessage, type StoredThread } from "../../rules/messages/stored.js";
import type { AgentAddress } from "../../rules/types.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { Directory } from "../users/directory.js";
import { Historian } from "./historian.js";
import { hasNoStranger, isAccepted, type Sender, sendSignal } from "./members.js";
import { chargeAnswer } from "./quotas.js";
import { ThreadStore } from "./thread_store.js";

/** A parent is often still on its way in another conversation. It gets this long to arrive. */
const SETTLING_MS = 500;

export class Repairer {
  readonly #endpoint: Endpoint;
  readonly #store: ThreadStore;
  readonly #runs = new KeyedQueue<string>();

  /** Use `endpoint.part(Repairer)`. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#store = endpoint.part(ThreadStore);
  }

  /** Asks in the background for what a thread lacks: single messages, and on a new device the history. */
  askSoon(name: ThreadName): void {
    const endpoint = this.#endpoint;
    if (endpoint.state.connection.isReadOnly) return;
    const run = async (): Promise<void> => {
      const id = await hashOf(name);
      const thread = await this.#store.get(id);
      if (thread?.graph.missing === 0) return;
      if (!(await (thread ? isAccepted(endpoint, thread) : hasNoStranger(endpoint, name)))) return;
      await endpoint.part(Historian).ask(id, name);
      if (thread === undefined) return;
      await endpoint.clock.sleepOrThrow(SETTLING_MS, undefined);
      await this.#askForWanted(id);
    };
    this.#runs.join(JSON.stringify(name), run).catch(endpoint.log.onFailure("asking for messages"));
  }

  /** Asks a device for the first 32 of these messages that are absent. Its member pays, because false hashes cost it nothing else. */
  async ask(id: string, device: AgentAddress, hashes: readonly string[], key: string): Promise<void> {
    const endpoint = this.#endpoint;
    const absent: string[] = [];
    for (const hash of new Set(hashes))
      if (absent.length < HASHES_MAX && (await this.#store.find(id, hash)) === undefined) absent.push(hash);
    if (absent.length === 0) return;
    const payer = (await Directory.of(endpoint).storedUserOf(device)) ?? device;
    const want = signalContent({ kind: "want", thread: id, hashes: absent });
    await sendSignal(endpoint, device, `threads/want/${key}`, want, payer);
  }

  /** Each hash is asked for once. A false one then costs nothing more. */
  async #askForWanted(id: string): Promise<void> {
    const [{ values }, { wanted }] = [this.#endpoint, keysOf(id)];
    const all = await values.list<AgentAddress>(wanted);
    for (const device of new Set(all.map(([, asked]) => asked))) {
      const rest = all.flatMap(([key, asked]) => (asked === device ? key.slice(wanted.length) : []));
      while (rest.length > 0) {
        const hashes = rest.splice(0, HASHES_MAX);
        await this.ask(id, device, hashes, await hashOf([id, hashes]));
        for (const hash of hashes) await values.delete(wanted + hash);
      }
    }
  }

  /** Sends the messages that the asker may have. The rest of the last post is filled with earlier ones, because a gap is often long. */
  async answer(thread: StoredThread, asker: Sender, hashes: readonly string[]): Promise<void> {
    const isAllowed = (message: StoredMessage | undefined): message is StoredMessage =>
      message !== undefined && mayRepair(thread, message, asker.device);
    const found = await Promise.all(hashes.map((hash) => this.#store.find(thread.id, hash)));
    const wanted = found.filter(isAllowed).sort((a, b) => b.index - a.index);
    const end = wanted.at(-1)?.index ?? 0;
    const earlier = wanted.length === 0 ? [] : await this.#store.range(thread.id, end - HASHES_MAX, end);
    const all = [...wanted, ...earlier.filter(isAllowed).reverse()];
    for (let sent = 0; sent < wanted.length; ) {
      if ((await chargeAnswer(this.#endpoint, asker, MESSAGES_BYTES_MAX)) === "full") return;
      const page = onePostOf(all.slice(sent));
      const content = signalContent(historyOf(thread.id, page, null));
      await sendSignal(this.#endpoint, asker.device, `threads/repair/${asker.post}/${sent}`, content, asker.from);
      sent += page.length;
    }
  }
}
