/**
 * The posts that views have sent and the engine does not have yet (decision 0088). The engine cannot take a post
 * without its members' cards, and cannot withdraw one, so each waits here until it is ready. A conversation's posts
 * leave in order, and one that fails is never skipped. Start at `add`.
 */
import type { ValueEntry } from "../owner/key_value_row_store.js";
import { conversationValueKey } from "../rules/conversation_key.js";
import { OUTBOX_PREFIX } from "../rules/conversation_keys.js";
import { ConclaveError } from "../rules/errors.js";
import type { Address } from "../rules/types.js";
import type { Refusal, UnsentEntry } from "../rules/unsent_posts.js";
import { abortable, linkedController, whenAborted } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { Courier } from "./courier.js";
import { findOwnPost, type PostPlace } from "./find_own_post.js";
import {
  afterLoginCheck,
  type Attempt,
  ENTRIES_MAX,
  type EntryState,
  type OutboxEntry,
  outlookOf,
  type Session,
  toRefusal,
  type UnsentPost,
} from "./rules/entries.js";

/** The longest that `add` waits for the engine's answer, for a caller that wants it. */
const ANSWER_WAIT_MS = 5_000;

/** The post's hash if the engine has stored it, or the reason if it has been refused. */
export interface OutboxAnswer {
  readonly hash?: string;
  readonly refusal?: Refusal;
}

export interface AddOptions {
  /** A draft to write in the same commit. */
  readonly draft?: ValueEntry | undefined;
  /** Whether to wait for an answer, as long as one is likely to come soon. The post has no row meanwhile. */
  readonly awaitsAnswer?: boolean;
}

/** A delivery in progress. */
interface Run {
  attempt: Attempt;
  readonly controller: AbortController;
  done?: Promise<void>;
}

interface Item {
  entry: OutboxEntry;
  run: Run | undefined;
  /** The number of calls that are retrying or removing the post, which must not start meanwhile. */
  stops: number;
  /** Set while the post has no row, because the caller of `add` is waiting for an answer or is withdrawing it. */
  answer: { readonly result: Deferred<OutboxAnswer>; readonly cancelTimer: () => void } | undefined;
}

export interface OutboxParts {
  readonly store: OwnedStore;
  readonly courier: Pick<Courier, "deliver">;
  /** Whether this owner's tab checks the login, as a service worker does not. If not, nothing releases a held post. */
  readonly releasesHeld: boolean;
  /** Rejects if the store already knows that the device cannot post to a conversation. Never uses the network. */
  readonly checkStored: (address: Address) => Promise<void>;
  /** Called with the digests of a new post's files, before the post has a row. */
  readonly onStored: (digests: readonly string[]) => Promise<void>;
}

const queueKey = (address: Address): string => conversationValueKey(OUTBOX_PREFIX, address);

const hasLeftError = (): ConclaveError => new ConclaveError("not-found", "the post has left the outbox");

function endWait(item: Item): void {
  item.answer?.cancelTimer();
  item.answer?.result.resolve({});
  item.answer = undefined;
}

export class Outbox {
  /** The functions to call with the address of a conversation whose unsent posts have changed. */
  readonly listeners = new Set<(address: Address) => void>();
  readonly #parts: OutboxParts;
  readonly #queues = new Map<string, Item[]>();
  /** Runs the changes that tabs request one at a time, so that posts keep the order of their calls. */
  readonly #changes = new KeyedQueue<"all">();
  /** The lookup for which each conversation's next post waits. */
  readonly #lookups = new Map<Address, Promise<unknown>>();
  #loading: Promise<void> | undefined;

  constructor(parts: OutboxParts) {
    this.#parts = parts;
    void parts.store.closed.then(() => this.#items().forEach(endWait));
  }

  /** Reads the stored entries and starts sending them, unless that has been done. */
  load(): Promise<void> {
    return (this.#loading ??= this.#read().catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    }));
  }

  /** Returns the posts of a conversation that have rows, oldest first. Call `load` first. */
  postsIn(address: Address): UnsentPost[] {
    return this.#queueOf(address).flatMap(({ entry, run, answer }) => (answer ? [] : { entry, attempt: run?.attempt }));
  }

  /** Returns the conversations whose unsent posts have rows. Call `load` first. */
  addresses(): Address[] {
    return this.#items().flatMap(({ entry: { address }, answer }) => (address.includes(":") && !answer ? address : []));
  }

  /** Stores a post, unless it is stored already, and starts sending it. */
  async add(post: Omit<OutboxEntry, "order">, { draft, awaitsAnswer }: AddOptions): Promise<OutboxAnswer> {
    const { store, checkStored, onStored } = this.#parts;
    const added = await this.#change(async (): Promise<OutboxAnswer | Deferred<OutboxAnswer>> => {
      // A tab repeats the call if the previous store owner has not answered it.
      if (this.#find(post.postId)) return {};
      const hash = await findOwnPost(store, post);
      if (hash !== undefined) return { hash };
      await Promise.all([
        store.call("checkSendsAllowed", []),
        checkStored(post.address),
        onStored(post.uploads.map(({ digest }) => digest)),
      ]);
      const ahead = this.#queueOf(post.address);
      if (ahead.length >= ENTRIES_MAX)
        throw new ConclaveError("certification-unavailable", `${ENTRIES_MAX} posts are waiting to be sent`, {
          retryable: true,
        });
      const entry = { ...post, order: (ahead.at(-1)?.entry.order ?? 0) + 1 };
      await this.#write(post.postId, entry, draft);
      const waits = awaitsAnswer && this.#queueOf(post.address).every((item) => item.answer);
      const item: Item = { entry, run: undefined, stops: 0, answer: undefined };
      const startTimer = () => store.clock.startTimer(() => this.#answer(item, {}), ANSWER_WAIT_MS);
      const answer = (item.answer = waits ? { result: new Deferred(), cancelTimer: startTimer() } : undefined);
      this.#insert(item);
      this.#advance(post.address);
      return answer?.result ?? {};
    });
    return added instanceof Deferred ? added.promise : added;
  }

  /** Sends a refused or waiting post again now. `state` is `held` if the login is in doubt. */
  retry(post: PostPlace, state: EntryState): Promise<void> {
    return this.#whileStopped(post, async (item) => {
      if (item === undefined) throw hasLeftError();
      if (item.entry.state.kind === "interrupted")
        throw new ConclaveError("not-found", "only the text of this post was saved: remove it, and send it again");
      await this.#write(post.postId, { ...item.entry, state });
      item.entry = { ...item.entry, state };
    });
  }

  /**
   * Deletes a post, writes `draft` in the same commit, and returns the post's files. Repeating this is harmless.
   *
   * @throws `not-found` if the engine has the post.
   */
  remove(post: PostPlace, draft?: ValueEntry): Promise<OutboxEntry["uploads"]> {
    return this.#whileStopped(post, async (item) => {
      if (item === undefined && (await findOwnPost(this.#parts.store, post))) throw hasLeftError();
      await this.#write(post.postId, undefined, draft);
      if (item) this.#drop(item);
      return item?.entry.uploads ?? [];
    });
  }

  /** Releases the held posts of `session`, which a check of the login has confirmed, and refuses all others. */
  judgeHeld(session: Session | "ended"): Promise<void> {
    return this.#change(async () => {
      for (const item of this.#items()) {
        const { state, address } = item.entry;
        if (state.kind !== "held") continue;
        await this.#setState(item, afterLoginCheck(state.session, session));
        this.#advance(address);
      }
    });
  }

  /** Keeps a conversation's posts from leaving until `lookup`, which must not reject, has resolved. */
  waitFor(address: Address, lookup: Promise<unknown>): void {
    this.#lookups.set(address, lookup);
    void lookup.then(() => this.#lookups.get(address) === lookup && this.#lookups.delete(address));
  }

  /** Returns all entries, after the changes that have been requested so far. */
  list(): Promise<(OutboxEntry & Pick<UnsentEntry, "outlook">)[]> {
    return this.#change(async () =>
      [...this.#queues.values()].flatMap((queue) => {
        const [{ entry: first, run }] = queue as [Item];
        const outlook = outlookOf(first.state, run?.attempt, this.#parts.releasesHeld);
        return queue.map(({ entry }) => ({ ...entry, outlook }));
      }),
    );
  }

  /** Resolves once no post is on its way or, with `includesWaiting`, waiting for the network or a check either. */
  async flush(includesWaiting: boolean, signal: AbortSignal | undefined): Promise<void> {
    const isBusy = ({ outlook }: Pick<UnsentEntry, "outlook">): boolean =>
      outlook === "leaving" || (includesWaiting && outlook === "waiting");
    while (!this.#parts.store.ended.aborted) {
      const changed = new Deferred<unknown>();
      this.listeners.add(changed.resolve);
      try {
        if (!(await this.list()).some(isBusy)) return;
        await abortable(Promise.race([changed.promise, this.#parts.store.closed]), signal);
      } finally {
        this.listeners.delete(changed.resolve);
      }
    }
  }

  async #read(): Promise<void> {
    const { store } = this.#parts;
    await store.opened;
    const entries = (await store.values.list<OutboxEntry>(OUTBOX_PREFIX)).map(([, entry]) => entry);
    // A crash can leave the entry of a post that the engine has stored. The user must not be offered to edit it.
    const unsent: OutboxEntry[] = [];
    for (const entry of entries.sort((one, other) => one.order - other.order)) {
      const isFirst = !unsent.some(({ address }) => address === entry.address);
      if (isFirst && (await findOwnPost(store, entry))) await this.#write(entry.postId, undefined);
      else unsent.push(entry);
    }
    for (const entry of unsent) this.#insert({ entry, run: undefined, stops: 0, answer: undefined });
    for (const address of new Set(unsent.map((entry) => entry.address))) this.#advance(address);
  }

  #change<T>(change: () => Promise<T>): Promise<T> {
    return this.#changes.run("all", () => this.load().then(change));
  }

  /** Stops a post's delivery, and then calls `change` with the post if it is still in the outbox. */
  async #whileStopped<T>({ address, postId }: PostPlace, change: (item: Item | undefined) => Promise<T>): Promise<T> {
    const item = await this.#change(async () => this.#find(postId));
    if (item === undefined) return this.#change(() => change(undefined));
    if (queueKey(item.entry.address) !== queueKey(address))
      throw new ConclaveError("not-found", "the post belongs to another conversation");
    item.stops += 1;
    try {
      item.run?.controller.abort();
      // The engine cannot be stopped, so other changes must not wait for it.
      await item.run?.done;
      return await this.#change(() => change(this.#find(postId)));
    } finally {
      item.stops -= 1;
      this.#advance(item.entry.address);
    }
  }

  /** Starts sending a conversation's first post if it is ready, and reports the change. */
  #advance(address: Address): void {
    const { store } = this.#parts;
    const [item] = this.#queueOf(address);
    const state = item?.entry.state;
    const mayStart = item?.stops === 0 && !store.isReadOnly && !store.ended.aborted;
    if (item && state?.kind === "queued" && item.run === undefined && mayStart) {
      const run: Run = (item.run = { attempt: { kind: "checking" }, controller: linkedController(store.ended) });
      run.done = this.#send(item, run);
    }
    if (item && state?.kind === "refused") this.#answer(item, { refusal: state });
    if (item && state?.kind === "held" && store.state.connection.state === "offline") this.#answer(item, {});
    if (item?.answer === undefined) this.#notify(address);
  }

  /** Delivers a post, or records why it was refused. Never rejects. */
  async #send(item: Item, run: Run): Promise<void> {
    const { address, postId } = item.entry;
    const { signal } = run.controller;
    const report = (attempt: Attempt): void => {
      if (attempt.kind === "checking" && run.attempt.kind === "checking") return;
      run.attempt = attempt;
      this.#answer(item, {});
      this.#notify(address);
    };
    try {
      await abortable(this.#lookups.get(address) ?? Promise.resolve(), signal);
      const { hash } = await this.#parts.courier.deliver(item.entry, signal, report);
      this.#write(postId, undefined).catch(this.#logFailure);
      item.answer?.result.resolve({ hash });
      this.#drop(item);
    } catch (error) {
      const refusal = toRefusal(error);
      // The engine is ending, so the next store owner tries again.
      if (refusal.code === "closed") await whenAborted(signal);
      else if (!signal.aborted) await this.#setState(item, { kind: "refused", ...refusal });
    }
    run.controller.abort();
    item.run = undefined;
    this.#advance(address);
  }

  /**
   * Ends the wait of `add`. A refused post gets a row only if its caller has not withdrawn it in time. Any other answer
   * also applies to the later posts, since they are behind this one.
   */
  #answer(item: Item, answer: OutboxAnswer): void {
    if (item.answer === undefined) return;
    if (answer.refusal) return item.answer.result.resolve(answer);
    const { address, order } = item.entry;
    for (const later of this.#queueOf(address)) if (later.entry.order >= order) endWait(later);
    this.#notify(address);
  }

  /** Changes a post's state. If that cannot be stored, the next store owner arrives at the same state again. */
  async #setState(item: Item, state: EntryState): Promise<void> {
    const entry = { ...item.entry, state };
    await this.#write(entry.postId, entry).catch(this.#logFailure);
    item.entry = entry;
  }

  readonly #logFailure = (error: unknown): void => this.#parts.store.log.failureHandler("updating the outbox")(error);

  /** Writes or deletes an entry. The quota of an app's values does not apply, since the outbox has its own limit. */
  async #write(postId: string, entry: OutboxEntry | undefined, draft?: ValueEntry): Promise<void> {
    const indexEntries = draft ? [draft] : [];
    const reportedKeys = indexEntries.map(({ key }) => key);
    const options = { condition: { kind: "always" }, indexEntries, reportedKeys, isExempt: true } as const;
    await this.#parts.store.call("writeValue", [OUTBOX_PREFIX + postId, entry ? JSON.stringify(entry) : null, options]);
  }

  #notify(address: Address): void {
    for (const listener of this.listeners) listener(address);
  }

  #queueOf(address: Address): readonly Item[] {
    return this.#queues.get(queueKey(address)) ?? [];
  }

  #items(): Item[] {
    return [...this.#queues.values()].flat();
  }

  #find(postId: string): Item | undefined {
    return this.#items().find(({ entry }) => entry.postId === postId);
  }

  #insert(item: Item): void {
    this.#queues.set(queueKey(item.entry.address), [...this.#queueOf(item.entry.address), item]);
  }

  #drop(item: Item): void {
    endWait(item);
    const { address } = item.entry;
    const rest = this.#queueOf(address).filter((other) => other !== item);
    if (rest.length > 0) this.#queues.set(queueKey(address), rest);
    else this.#queues.delete(queueKey(address));
  }
}
