/** Says what this device has of a thread when a member asks, and keeps the confirmations of the others for an export. */
import type { Endpoint } from "../../endpoint/index.js";
import { partyOf } from "../../rules/addresses.js";
import type { Confirmation } from "../../rules/content/message.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Confirmed } from "../../rules/messages/confirmations.js";
import { keysOf } from "../../rules/messages/keys.js";
import { digestOf, signalContent } from "../../rules/messages/message.js";
import type { StoredThread } from "../../rules/messages/stored.js";
import { abortable } from "../../rules/util/abort.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { untilRead } from "../posts/until_read.js";
import { Historian } from "./historian.js";
import { devicesOf, isAccepted, lookUpMembers, type Sender, sendSignal } from "./members.js";
import { chargeAnswer } from "./quotas.js";
import { Reader } from "./reader.js";
import { Repairer } from "./repairer.js";
import { ThreadStore } from "./thread_store.js";

/** How long an answer may take to read. A silent member is not asked again, so a slow device must not give up early. */
const ANSWER_MS = 60_000;

const late = () =>
  new ConclaveError("network-unavailable", "the conversations were not read in time", { retryable: true });

/** What a confirmation costs its asker: about the size of its record. */
const ANSWER_BYTES = 8_192;

export class Confirmer {
  readonly #endpoint: Endpoint;
  readonly #answers = new KeyedQueue<string>();

  /** Use `endpoint.part(Confirmer)`. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /**
   * Reads the conversations with all members' devices to their end. Otherwise a confirmation could leave out a published message.
   *
   * @throws if one of them cannot be read within `ms`.
   */
  async readAll({ name }: Pick<StoredThread, "name">, ms: number, outer?: AbortSignal): Promise<void> {
    const endpoint = this.#endpoint;
    const read = async (signal: AbortSignal): Promise<void> => {
      await lookUpMembers(endpoint, name, 0);
      const devices = await devicesOf(endpoint, name.members, ({ state }) => state !== "retired");
      await endpoint.refreshHeads(devices, signal);
      await Promise.all(devices.map((device) => untilRead(endpoint, device, signal)));
      const stops = await Promise.all(devices.map((device) => endpoint.part(Reader).read(device)));
      if (stops.some((stop) => stop !== undefined))
        throw new ConclaveError("certification-unavailable", "a member's messages wait for `accept` or `acceptDevice`");
    };
    // Neither a lookup nor the reader heeds a signal.
    await endpoint.clock.withDeadline({ ms, late }, outer, (signal) => abortable(read(signal), signal));
  }

  /** What this device has now. */
  async describe({ id, name }: Pick<StoredThread, "id" | "name">): Promise<Confirmation> {
    const [endpoint, store] = [this.#endpoint, this.#endpoint.part(ThreadStore)];
    const others = name.members.filter((member) => member !== partyOf(endpoint));
    const showsPlain = others.length === 1 && name.subject === null;
    const mixed = showsPlain && (await endpoint.part(Reader).hasPlain(await devicesOf(endpoint, others)));
    const since = await endpoint.part(Historian).since(id);
    const digest = await digestOf(await store.hashes(id));
    const { graph, retired = [] } = (await store.get(id)) ?? {};
    const heads = graph?.heads ?? [];
    return { kind: "confirmation", thread: id, heads, digest, mixed, retired, since, at: endpoint.now() };
  }

  /** Answers in the background, because the asker's own conversation must be read first. Requests that wait together get one answer. */
  answer(thread: StoredThread, asker: Sender): void {
    const endpoint = this.#endpoint;
    const answer = async (): Promise<void> => {
      if ((await chargeAnswer(endpoint, asker, ANSWER_BYTES)) === "full") return;
      await this.readAll(thread, ANSWER_MS);
      const content = signalContent(await this.describe(thread));
      await sendSignal(endpoint, asker.device, `threads/confirmation/${asker.post}`, content, asker.from);
    };
    const logFailure = endpoint.log.onFailure("confirming a thread", { conversation: asker.device });
    this.#answers.join(`${thread.id} ${asker.device}`, answer).catch(logFailure);
  }

  /** Keeps a confirmation that is certified under `postId`, and asks its sender for what this device lacks. */
  async take(thread: StoredThread, sender: Sender, said: Confirmation, postId: string | undefined): Promise<void> {
    const [endpoint, { device, from, post }] = [this.#endpoint, sender];
    if (postId !== undefined) {
      const confirmed: Confirmed = { ...said, from, author: device, peer: device, postId };
      await endpoint.exemptValues.put(keysOf(thread.id).confirmations + device, confirmed);
    }
    if (!(await isAccepted(endpoint, thread))) return;
    // The device that was asked for a parent may never have answered.
    const absent = thread.graph.missing > 0 ? await endpoint.part(ThreadStore).hashes(thread.id, "absent") : [];
    await endpoint.part(Repairer).ask(thread.id, device, [...said.heads, ...absent], post);
  }
}
