/**
 * Gives the `Receiver` every post of the direct conversations, in their order. Start at `Reader.read`.
 *
 * It reads each history from a stored cursor, and not the inbox, which other code may have acknowledged. The cursor also records where
 * the plain posts are, so that the list of threads needs no history to sort them, and a thread reads none that has only messages.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { isAgent } from "../../rules/addresses.js";
import { readContent } from "../../rules/content/read.js";
import { hasCode } from "../../rules/errors.js";
import type { EndpointEvent } from "../../rules/events.js";
import { type Cursor, isPlain, merged, NO_CURSOR } from "../../rules/messages/cursor.js";
import { cursorKey, CURSORS } from "../../rules/messages/keys.js";
import type { Address } from "../../rules/types.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { backoffMs, HOUR_MS } from "../../rules/util/time.js";
import { Directory } from "../users/directory.js";
import { greetOwnDevices } from "./presence.js";
import { mayEndStop, type ReceivedPost, Receiver, type Stop } from "./receiver.js";

/** After how many posts the cursor is stored. */
const POSTS_AT_ONCE = 16;
/** A group carries no messages, so only its last posts are read, for their time. */
const GROUP_POSTS = 4;
const RETRY_MS = { first: 2_000, longest: HOUR_MS };

export class Reader {
  readonly #endpoint: Endpoint;
  readonly #reads = new KeyedQueue<Address | "all">();
  /** The conversations whose histories may have grown, each with the position before which nothing matters. */
  readonly #behind = new Map<Address, number>();
  /** For each conversation, the hashes of the uncertified posts that are taken. */
  readonly #taken = new Map<Address, Set<string>>();
  /** The conversations that wait at a post, each with its failures in a row. */
  readonly #stopped = new Map<Address, number>();
  #cancelRetry: (() => void) | undefined;
  #isFollowing = false;

  /** Use `endpoint.part(Reader)`. It reads only on demand until `follow` is called. */
  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Reads what has arrived before, and from now on every new post. */
  follow(): void {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    void this.#follow();
    this.#catchUp();
  }

  /** Resolves when the posts that have caused an event are read. */
  flush(): Promise<void> {
    return this.#reads.idle();
  }

  /** Reads the posts that the store has of a conversation, up to one that must wait. */
  read(conversation: Address): Promise<Stop | undefined> {
    this.#behind.set(conversation, this.#behind.get(conversation) ?? 0);
    return this.#reads.join(conversation, () => this.#read(conversation));
  }

  async cursorOf(conversation: Address): Promise<Cursor> {
    return (await this.#endpoint.values.get<Cursor>(cursorKey(conversation))) ?? NO_CURSOR;
  }

  /** Reads all cursors at once. */
  async cursors(): Promise<(conversation: Address) => Cursor> {
    const all = new Map(await this.#endpoint.values.list<Cursor>(CURSORS));
    return (conversation) => all.get(cursorKey(conversation)) ?? NO_CURSOR;
  }

  /** Whether a plain post was read in one of these conversations. */
  async hasPlain(conversations: readonly Address[]): Promise<boolean> {
    return (await Promise.all(conversations.map((one) => this.cursorOf(one)))).some(({ time }) => time !== undefined);
  }

  async #follow(): Promise<void> {
    for await (const event of this.#endpoint.events()) this.#take(event);
    this.#isFollowing = false;
    this.#cancelRetry?.();
  }

  #take(event: EndpointEvent): void {
    if (event.kind === "post") {
      const { address, stage, hash } = event;
      if (stage === "certified") this.#behind.set(address, this.#behind.get(address) ?? 0);
      if (stage === "certified" || !this.#taken.get(address)?.has(hash)) void this.#attempt(address);
    }
    if (event.kind === "missed") this.#catchUp();
    const isOnline = event.kind === "connection" && event.state === "online";
    if (isOnline) greetOwnDevices(this.#endpoint).catch(this.#endpoint.log.onFailure("saying hello"));
    const isAccepted = event.kind === "value" && mayEndStop(event.key);
    if (isOnline || isAccepted || event.kind === "contacts") this.#retry();
  }

  #retry(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    for (const conversation of this.#stopped.keys()) void this.#attempt(conversation);
  }

  #catchUp(): void {
    this.#reads.join("all", () => this.#readAll()).catch(this.#endpoint.log.onFailure("reading messages"));
  }

  /** An object would have to load every conversation. There, `serve` takes each post as it comes. */
  async #readAll(): Promise<void> {
    const endpoint = this.#endpoint;
    if (endpoint.conversationCache !== undefined) return;
    const cursorOf = await this.cursors();
    for (const { address, posts } of await endpoint.conversations()) {
      if (cursorOf(address).next >= posts) continue;
      this.#behind.set(address, isAgent(address) ? 0 : posts - GROUP_POSTS);
      await this.#attempt(address);
    }
    for (const address of new Set(endpoint.state.posts.map((post) => post.address))) await this.#attempt(address);
  }

  async #attempt(conversation: Address): Promise<void> {
    await this.#reads
      .join(conversation, () => this.#read(conversation))
      .catch(this.#endpoint.log.onFailure("reading messages", { conversation }));
  }

  async #read(conversation: Address): Promise<Stop | undefined> {
    const endpoint = this.#endpoint;
    // Before the history: a post that is certified in between is then found twice, and not lost.
    const pending = endpoint.state.posts.filter(({ address }) => address === conversation);
    const [from, before] = [this.#behind.get(conversation), this.#taken.get(conversation)];
    const taken = new Set(pending.flatMap(({ hash }) => (before?.has(hash) ? [hash] : [])));
    const failures = this.#stopped.get(conversation) ?? 0;
    this.#behind.delete(conversation);
    this.#stopped.delete(conversation);
    const stopAt = (count: number): void => {
      this.#stopped.set(conversation, count);
      this.#behind.set(conversation, from ?? 0);
    };
    try {
      let stop = from === undefined ? undefined : await this.#readHistory(conversation, from, before);
      for (const post of pending) {
        if (stop !== undefined || taken.has(post.hash)) continue;
        const found = await this.#takePost(conversation, post, true);
        if (typeof found === "string") stop = found;
        else if (found.time !== undefined) await this.#advance(conversation, found);
        if (stop === undefined) taken.add(post.hash);
      }
      if (stop !== undefined) stopAt(0);
      return stop;
    } catch (thrown) {
      stopAt(failures + 1);
      if (this.#isFollowing)
        this.#cancelRetry ??= endpoint.clock.startTimer(() => this.#retry(), backoffMs(RETRY_MS, failures + 1));
      throw thrown;
    } finally {
      if (taken.size > 0) this.#taken.set(conversation, taken);
      else this.#taken.delete(conversation);
    }
  }

  /** `seen` has the posts that were taken before they were certified. */
  async #readHistory(conversation: Address, from: number, seen?: ReadonlySet<string>): Promise<Stop | undefined> {
    let stored = await this.cursorOf(conversation);
    let cursor = stored;
    try {
      for await (const post of this.#endpoint.history(conversation, { after: Math.max(stored.next, from) })) {
        const found = await this.#takePost(conversation, post, !seen?.has(post.hash));
        if (typeof found === "string") return found;
        cursor = merged(cursor, found);
        if (cursor.next >= stored.next + POSTS_AT_ONCE) await this.#advance(conversation, (stored = cursor));
      }
    } catch (thrown) {
      // Expected: a member's device with which this agent has no conversation.
      if (!hasCode(thrown, "not-found")) throw thrown;
    } finally {
      if (cursor !== stored) await this.#advance(conversation, cursor);
    }
    return undefined;
  }

  /** Returns what the post adds to the cursor. */
  async #takePost(conversation: Address, post: ReceivedPost, isNew: boolean): Promise<Cursor | Stop> {
    const [endpoint, { position }] = [this.#endpoint, post];
    const reading = readContent(post.content);
    const next = position === undefined ? 0 : position + 1;
    if (isPlain(conversation, reading)) {
      const time = isNew ? Math.min(reading.context?.at || Infinity, endpoint.now()) : undefined;
      return { next, plain: position === undefined ? undefined : { start: position, end: next }, time };
    }
    // Only these need their certification. Any other signal would be answered twice.
    const isDue = isNew || reading.message !== undefined || reading.signal?.kind === "confirmation";
    if (post.author !== conversation || !isDue) return { next };
    const taken = await endpoint.part(Receiver).take(post, reading, position !== undefined);
    return typeof taken === "string" ? taken : { next };
  }

  async #advance(conversation: Address, found: Cursor): Promise<void> {
    // The conversation may have been read while its user was erased.
    const advance = (old = NO_CURSOR) =>
      Directory.of(this.#endpoint).isOfErased(conversation) ? undefined : merged(old, found);
    await this.#endpoint.exemptValues.update<Cursor>(cursorKey(conversation), advance);
  }
}
