/**
 * Collects the members' confirmations of a thread, and writes its file (`docs/thread-format.md`). Start at `Exporter.run`.
 *
 * In each round it sends its own confirmation and asks for theirs. A device that finds an unknown head in a confirmation asks for that
 * message, so both sides repair their differences, and a later round agrees.
 */
import type { Endpoint, KeyedPost } from "../../endpoint/index.js";
import { partyOf } from "../../rules/addresses.js";
import { canonicalJson } from "../../rules/content/canonical.js";
import type { Confirmation } from "../../rules/content/message.js";
import { readContent } from "../../rules/content/read.js";
import type { TimestampLine } from "../../rules/evidence/certified.js";
import type { Party } from "../../rules/content/statement.js";
import { bestOf, type Confirmed, standingOf } from "../../rules/messages/confirmations.js";
import { messageLine } from "../../rules/messages/file.js";
import { keysOf } from "../../rules/messages/keys.js";
import { digestOf, messageKey, payloadIn, placeOf, signalContent } from "../../rules/messages/message.js";
import { inOrder } from "../../rules/messages/order.js";
import type { StoredMessage, StoredThread } from "../../rules/messages/stored.js";
import { beginOf, type Exported, TIMESTAMP_GAP_MS } from "../../rules/messages/verdict.js";
import { abortable } from "../../rules/util/abort.js";
import { backoffMs } from "../../rules/util/time.js";
import { Confirmer } from "./confirmer.js";
import { devicesOf, sendSignal } from "./members.js";
import { ThreadStore } from "./thread_store.js";

const POLL_MS = { first: 10, longest: 250 };
/** However short the wait for the members is, this device gets this long to read its conversations. */
const READING_MS_MIN = 10_000;
/** The pause before the members that differ are asked again. */
const ROUND_MS = { first: 1_000, longest: 600_000 };
/** When all members agree, a device whose confirmation would make the file green gets this long to answer. */
const GRACE_MS = 2_000;
/** A confirmation answers this export if its time is not much earlier. The clocks follow the deployment's. */
const SKEW_MS = 30_000;
/** How many of the newest messages are searched for a silent member's last record. */
const SEARCHED_MAX = 256;

/** The export of a thread, and who vouches for it. */
export interface ExportedThread extends Blob {
  /** The members, perhaps also the own user, whose confirmation of exactly these messages is not in the file. It is then yellow. */
  readonly missing: readonly Party[];
  /** The Registry's time: RFC 3339, in UTC. `undefined` if it did not answer. */
  readonly timestamp: string | undefined;
}

/** Names a certified post in the direct conversation with `peer`. */
type RecordName = Pick<Confirmed, "peer" | "postId" | "author">;

/** The messages of the file, in their order. */
interface Version extends Exported {
  readonly messages: readonly StoredMessage[];
}

export class Exporter {
  readonly #endpoint: Endpoint;
  readonly #thread: Pick<StoredThread, "id" | "name">;
  readonly #signal: AbortSignal | undefined;
  readonly #startedAt: number;

  constructor(endpoint: Endpoint, thread: Pick<StoredThread, "id" | "name">, signal: AbortSignal | undefined) {
    this.#endpoint = endpoint;
    this.#thread = thread;
    this.#signal = signal;
    this.#startedAt = endpoint.now();
  }

  /** Waits for the members for at most `withinMs`. */
  async run(withinMs: number): Promise<ExportedThread> {
    const { clock } = this.#endpoint;
    const { members } = this.#thread.name;
    let deadline = clock.monotonic() + withinMs;
    const asked = withinMs > 0 ? await this.#readAndAsk(Math.max(withinMs, READING_MS_MIN)) : undefined;
    this.#signal?.throwIfAborted();
    let version = asked ?? (await this.#version());
    let askedAt = clock.monotonic();
    for (let polls = 1, round = 1; ; polls++) {
      const best = await this.#confirmations(version);
      const standings = best.map((one) => one && standingOf(one, version));
      const missing = members.filter((_, at) => (standings[at] ?? "differing") === "differing");
      if (missing.length === 0) deadline = Math.min(deadline, clock.monotonic() + GRACE_MS);
      if (!asked || clock.monotonic() >= deadline || standings.every((one) => one === "clean"))
        return this.#write(version, best, missing);
      if (standings.includes("differing") && clock.monotonic() >= askedAt + backoffMs(ROUND_MS, round)) {
        const before = version;
        version = await this.#version();
        await this.#ask(version, version.digest === before.digest ? missing : members, round++);
        askedAt = clock.monotonic();
      }
      await clock.sleepOrThrow(backoffMs(POLL_MS, polls), this.#signal);
    }
  }

  /** The first round. A device that cannot read everything, or does not know its `since`, asks nobody and confirms nothing. */
  async #readAndAsk(readingMs: number): Promise<Version | undefined> {
    const endpoint = this.#endpoint;
    if (endpoint.state.connection.state === "offline") return undefined;
    try {
      await endpoint.part(Confirmer).readAll(this.#thread, readingMs, this.#signal);
      const version = await this.#version();
      await abortable(this.#ask(version, this.#thread.name.members, 0), this.#signal);
      return version;
    } catch (thrown) {
      this.#signal?.throwIfAborted();
      endpoint.log.failed("preparing a thread's export", thrown);
      return undefined;
    }
  }

  async #version(): Promise<Version> {
    const [store, { id }] = [this.#endpoint.part(ThreadStore), this.#thread];
    const { first = 0, next = 0 } = (await store.get(id)) ?? {};
    const messages = inOrder(await store.range(id, first, next), placeOf);
    const begin = beginOf(messages.map(placeOf));
    return { messages, begin, digest: await digestOf(messages.map(({ hash }) => hash)) };
  }

  /** The own confirmation counts once any device has certified it. */
  #ownKey({ digest }: Version): string {
    return `threads/export/${this.#startedAt}/${digest}`;
  }

  async #ask(version: Version, members: readonly Party[], round: number): Promise<void> {
    const [endpoint, key] = [this.#endpoint, this.#ownKey(version)];
    const own = await endpoint.part(Confirmer).describe(this.#thread);
    const want = signalContent({ kind: "want", thread: own.thread, hashes: [] });
    for (const member of members) {
      await sendSignal(endpoint, member, key, signalContent(own));
      await sendSignal(endpoint, member, `${key}/${round}`, want);
    }
  }

  /** The best confirmation of each member. */
  async #confirmations(version: Version): Promise<(Confirmed | undefined)[]> {
    const [endpoint, { id, name }] = [this.#endpoint, this.#thread];
    const stored = await endpoint.values.list<Confirmed>(keysOf(id).confirmations);
    // An answer to an earlier export must not make a silent member look like one who disagrees.
    const isRecent = ({ at, digest }: Confirmed) => at >= this.#startedAt - (digest === version.digest ? SKEW_MS : 0);
    // One from the future would be the newest in every export, and make each file stale.
    const all = stored.flatMap(([, one]) => (isRecent(one) && one.at < endpoint.now() + TIMESTAMP_GAP_MS ? [one] : []));
    const own = await this.#certified(name.members, this.#ownKey(version));
    if (own) all.push({ ...(readContent(own.content).signal as Confirmation), ...own, from: partyOf(endpoint) });
    return name.members.map((member) => bestOf(member, all, version));
  }

  /** An own post that a device of these members has certified. */
  async #certified(members: readonly Party[], key: string): Promise<(RecordName & KeyedPost) | undefined> {
    for (const peer of await devicesOf(this.#endpoint, members)) {
      const post = await this.#endpoint.findSent(peer, key);
      if (post?.isCertified) return { ...post, peer, author: this.#endpoint.address };
    }
    return undefined;
  }

  /** The last record in which a device of a member has certified one of the messages. */
  async #lastRecordOf(member: Party, { messages }: Version): Promise<RecordName | undefined> {
    for (const { hash, content, agent, origin } of messages.slice(-SEARCHED_MAX).reverse()) {
      if (origin.kind === "post" && origin.isCertified && payloadIn(content).by === member)
        return { peer: agent, author: agent, postId: origin.postId };
      const own = origin.kind === "own" && (await this.#certified([member], messageKey(hash)));
      if (own) return own;
    }
    return undefined;
  }

  async #write(version: Version, best: (Confirmed | undefined)[], missing: Party[]): Promise<ExportedThread> {
    const [endpoint, { name: thread }] = [this.#endpoint, this.#thread];
    const lines = version.messages.map(({ content }) => `${messageLine(content)}\n`);
    const records = new Set<string>();
    for (const [at, member] of thread.members.entries()) {
      const isOwn = member === partyOf(endpoint);
      const record = best[at] ?? (isOwn ? undefined : await this.#lastRecordOf(member, version));
      const proving = record && endpoint.proof(record.peer, record.postId, { author: record.author });
      // A silent member's conversation may be forgotten.
      const proof = await (best[at] ? proving : proving?.catch(endpoint.log.onFailure("reading a last record")));
      // A liar can post a message again with a false signature. That record would make the whole file red.
      if (proof && (best[at] || lines.includes(`${messageLine(proof.content)}\n`))) records.add(proof.file);
    }
    const { x: registryKey, rotations = "" } = await endpoint.registryKey();
    const fileOf = (timestamped: boolean, ...more: string[]): Blob => {
      const header = { kind: "thread_header", registryKey, rotations, thread, timestamped, version: 1 };
      return new Blob([`${canonicalJson(header)}\n`, ...lines, ...records, ...more], { type: "application/jsonl" });
    };
    const dating = endpoint.signatures.timestamp(fileOf(true)).catch(endpoint.log.onFailure("dating an export"));
    const line = await abortable(dating, this.#signal);
    const timestamp = line && (JSON.parse(line) as TimestampLine).time;
    return Object.assign(line === undefined ? fileOf(false) : fileOf(true, `${line}\n`), { missing, timestamp });
  }
}
