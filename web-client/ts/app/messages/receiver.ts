/**
 * Verifies the messages in a post and copies them into the `ThreadStore`, and passes each signal to the part that answers it. A post
 * may be given to it any number of times, as a notice and when it is certified. Start at `Receiver.take`.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { partyOf } from "../../rules/addresses.js";
import { hashOf } from "../../rules/approvals/check.js";
import type { History, ThreadName, ThreadSignal } from "../../rules/content/message.js";
import type { ContentReading } from "../../rules/content/read.js";
import type { Party } from "../../rules/content/statement.js";
import { FULL } from "../../rules/messages/keys.js";
import { hasCode } from "../../rules/errors.js";
import { type ClaimedMessage, claimedMessage } from "../../rules/messages/message.js";
import { type Arrival, type StoredMessage, withOrigin } from "../../rules/messages/stored.js";
import { usageOf } from "../../rules/messages/usage.js";
import type { Content, Post } from "../../rules/types.js";
import type { DeviceCheck } from "../../rules/users/judgement.js";
import { RecentSet } from "../../rules/util/recent_set.js";
import { checkAuthored, checkOffline } from "../receipt/statements.js";
import { Directory, userOfKey } from "../users/directory.js";
import { judgePost } from "../users/judge.js";
import { Confirmer } from "./confirmer.js";
import { Historian } from "./historian.js";
import { isAccepted, lookUpMembers, type Sender } from "./members.js";
import { charged, markFull } from "./quotas.js";
import { Repairer } from "./repairer.js";
import { ThreadStore, type Transaction } from "./thread_store.js";

/** A post of the other member of a direct conversation. */
export type ReceivedPost = Post & { readonly position?: number };

/** Why a post must be given again: its device is not accepted yet, or its sender's quota is used up. */
export type Stop = "held" | "full";

/** Whether the change of this value may end a {@link Stop}. */
export const mayEndStop = (key: string): boolean => userOfKey(key) !== undefined || key.startsWith(FULL);

/** A message that is about to be stored. */
type Incoming = Arrival & { readonly isOld: boolean };

const LOGGED_MS = 600_000;

const isBarred = (device: DeviceCheck): boolean => device === "retired" || device === "suspended";

/** A restored Registry may never know a device again. Waiting for it would stop its conversation for good. */
function unlessUnknown(thrown: unknown): undefined {
  if (!hasCode(thrown, "unknown-agent")) throw thrown;
  return undefined;
}

export class Receiver {
  readonly #endpoint: Endpoint;
  readonly #store: ThreadStore;
  /** A post comes as a notice, and again when it is certified. It gets one log line. */
  readonly #logged = new RecentSet<string>(LOGGED_MS);

  /** Use `endpoint.part(Receiver)`. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#store = endpoint.part(ThreadStore);
  }

  /**
   * Resolves with the post's own message, if it has a true one.
   *
   * @throws if the store or the Registry fails. Give the post again later.
   */
  async take(
    post: ReceivedPost,
    { message, signal }: ContentReading,
    isCertified: boolean,
  ): Promise<StoredMessage | Stop | undefined> {
    if (message !== undefined) return this.#takeMessage(post, isCertified);
    if (signal === undefined || this.#endpoint.state.connection.isReadOnly) return undefined;
    return signal.kind === "hello" ? this.#takeHello(post) : this.#takeSignal(post, signal, isCertified);
  }

  async #takeMessage(post: ReceivedPost, isCertified: boolean): Promise<StoredMessage | Stop | undefined> {
    const [endpoint, { author, hash, postId }] = [this.#endpoint, post];
    const claimed = await claimedMessage(post.content);
    if (typeof claimed === "string") return this.#ignore(post, `its ${claimed} is false`);
    const { thread: name, by } = claimed.statement.payload;
    if (!name.members.includes(partyOf(endpoint))) return this.#ignore(post, "it is for other members");
    const id = await hashOf(name);
    let isRetired = false;
    if ((await this.#store.find(id, claimed.hash))?.agent !== author) {
      if (!(await checkAuthored(endpoint, claimed.statement, author)))
        return this.#ignore(post, "the post's author has not signed it");
      // A message is repaired only for the devices that are listed when it comes.
      const [{ device }] = await Promise.all([
        judgePost(endpoint, author, post),
        lookUpMembers(endpoint, name, Infinity),
      ]);
      if (device === "unaccepted") return "held";
      isRetired = isBarred(device);
    }
    const origin = { kind: "post", hash, postId, isCertified } as const;
    const arrival = { hash: claimed.hash, content: claimed.content, agent: author, origin, isRetired, isOld: false };
    const stored = await this.#copy(name, { device: author, from: by, post: hash }, [arrival], true);
    return stored === "full" ? stored : stored[0];
  }

  async #takeHello(post: ReceivedPost): Promise<Stop | undefined> {
    const endpoint = this.#endpoint;
    const sender = endpoint.user && (await this.#senderOf(post));
    if (typeof sender !== "object") return sender;
    if (sender.from === endpoint.user) await endpoint.part(Historian).takeRequest(undefined, sender);
    return undefined;
  }

  async #takeSignal(post: ReceivedPost, signal: ThreadSignal, isCertified: boolean): Promise<Stop | undefined> {
    if (signal.kind === "history") return this.#takeHistory(post, signal);
    const endpoint = this.#endpoint;
    const thread = await this.#store.get(signal.thread);
    // A new device asks about every thread that it opens, also about one without a message.
    if (thread === undefined) return undefined;
    const sender = await this.#senderOf(post, thread.name);
    if (typeof sender !== "object") return sender;
    // An export takes no record with a further part.
    const isEvidence = isCertified && post.content.length === 1;
    if (signal.kind === "confirmation")
      await endpoint.part(Confirmer).take(thread, sender, signal, isEvidence ? post.postId : undefined);
    else if (signal.hashes === null) await endpoint.part(Historian).takeRequest(thread, sender);
    else if (!(await isAccepted(endpoint, thread))) return undefined;
    else if (signal.hashes.length === 0) endpoint.part(Confirmer).answer(thread, sender);
    else await endpoint.part(Repairer).answer(thread, sender, signal.hashes);
    return undefined;
  }

  async #takeHistory(post: ReceivedPost, history: History): Promise<Stop | undefined> {
    const endpoint = this.#endpoint;
    const claimed: ClaimedMessage[] = [];
    for (const message of await Promise.all(history.messages.map(claimedMessage)))
      if (typeof message !== "string" && (await hashOf(message.statement.payload.thread)) === history.thread)
        claimed.push(message);
    const name = claimed[0]?.statement.payload.thread ?? (await this.#store.get(history.thread))?.name;
    if (!name?.members.includes(partyOf(endpoint))) return this.#ignore(post, "it is for other members");
    const sender = await this.#senderOf(post, name);
    if (typeof sender !== "object") return sender;

    const since = history.transfer === null ? 0 : await endpoint.part(Historian).since(history.thread);
    const checked: Incoming[] = [];
    for (const message of claimed) checked.push(...(await this.#checkPassedOn(message, history, sender.from, since)));
    if (checked.length < history.messages.length) this.#ignore(post, "some of its messages do not count");
    // Old messages are numbered backwards, and live ones forwards.
    const incoming = [...checked.filter(({ isOld }) => isOld), ...checked.filter(({ isOld }) => !isOld).reverse()];
    // The next post of a transfer brings the parents.
    const isLast = history.transfer?.end === history.transfer?.total;
    if ((await this.#copy(name, sender, incoming, isLast)) === "full") return "full";
    if (history.transfer !== null)
      await endpoint.part(Historian).takeTransfer(history.thread, sender, history.transfer);
    return undefined;
  }

  /** An old message has its sender's mark. Any other is judged now, or a thief could have his own passed on. */
  async #checkPassedOn(claimed: ClaimedMessage, history: History, by: Party, since: number): Promise<Incoming[]> {
    const [endpoint, { hash, content, statement }] = [this.#endpoint, claimed];
    const { agent } = (await checkOffline(endpoint, statement)) ?? {};
    if (agent === undefined) return [];
    const isOld = Date.parse(statement.payload.at) < since;
    const device = isOld ? "ok" : (await judgePost(endpoint, agent, { author: agent, content })).device;
    if (device === "unaccepted") return [];
    const isRetired = isOld ? history.retired.includes(hash) : isBarred(device);
    return [{ hash, content, agent, origin: { kind: "passed-on", by }, isRetired, isOld }];
  }

  /** Stores the messages in one commit, and charges their sender. With `repairs`, he is asked for their missing parents. */
  async #copy(name: ThreadName, sender: Sender, all: Incoming[], repairs: boolean): Promise<StoredMessage[] | "full"> {
    const endpoint = this.#endpoint;
    const own = partyOf(endpoint);
    const asked = repairs ? sender.device : undefined;
    const invitedBy = sender.from === own ? undefined : sender.device;
    // A thief must not use up the quota of the device's user.
    const isThief = all.some(({ isRetired, origin }) => isRetired && origin.kind === "post");
    const payer = isThief ? { ...sender, from: sender.device } : sender;
    const work = async (commit: Transaction) => {
      const stored: StoredMessage[] = [];
      const added: Content[] = [];
      // The post may have been checked while its sender was erased.
      const isErased = Directory.of(endpoint).isErased(sender.from, [{ agent: sender.device }]);
      for (const { isOld, ...arrival } of isErased ? [] : all) {
        const known = await commit.find(arrival.hash);
        const better = known?.agent === arrival.agent && withOrigin(commit.thread, known, arrival.origin, own);
        if (known === undefined) added.push(arrival.content);
        stored.push(better ? commit.put(better) : (known ?? (await commit.add(arrival, isOld, asked))));
      }
      const isNew = commit.thread.revision === 0 && invitedBy !== undefined;
      if (added.length > 0) commit.writes.set(...(await charged(endpoint, payer, usageOf(added, isNew))));
      return { stored, thread: commit.thread };
    };
    try {
      const { stored, thread } = await this.#store.change(name, work, invitedBy);
      if (repairs && thread.graph.missing > 0) endpoint.part(Repairer).askSoon(name);
      return stored;
    } catch (thrown) {
      return markFull(endpoint, payer.from, thrown);
    }
  }

  /** `undefined` for a device whose signals do not count, at all or in this thread. */
  async #senderOf(post: ReceivedPost, thread?: ThreadName): Promise<Sender | "held" | undefined> {
    const [endpoint, { author, hash }] = [this.#endpoint, post];
    const { device } = await judgePost(endpoint, author, post);
    if (isBarred(device)) return this.#ignore(post, `its device is ${device}`);
    if (device === "unaccepted") return "held";
    // Unlike `judgePost`, this throws until the Registry has said whose device it is.
    const from = await Directory.of(endpoint)
      .userOf(author)
      .then((user) => user ?? author, unlessUnknown);
    if (from === undefined) return this.#ignore(post, "the Registry does not know its device");
    if (thread && !thread.members.includes(from)) return this.#ignore(post, "its sender is no member");
    return { device: author, from, post: hash };
  }

  #ignore({ author, postId }: Post, reason: string): undefined {
    const [{ log, clock }, key] = [this.#endpoint, `${author} ${postId}`];
    if (this.#logged.has(key, clock.monotonic())) return undefined;
    this.#logged.add(key, clock.monotonic());
    log.warn("post of a thread ignored", { conversation: author, post: postId, reason });
    return undefined;
  }
}
