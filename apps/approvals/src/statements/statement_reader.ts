/**
 * A request, a decision or an outcome (a *statement*) must reach the code that stores it, even if other code of the app reads the
 * endpoint's inbox first. This class delivers them at least once. Each has its own signature, so it is delivered as soon as it can be read,
 * even before both sides have confirmed (*certified*) its post.
 *
 * New posts come from the endpoint's events, and from a cursor of the client's `PostReader`. Other code may have acknowledged a post before this reader started, so
 * `catchUp` also scans each history from a stored cursor. A Durable Object has no such other code, and skips the scan.
 */
import { type Address, type AgentAddress, type ContentReading, type Post, readContent } from "@conclave/client";
import { CoalescingTask, type ExtendedEndpoint, isAgent, type PostReader } from "@conclave/client/extension";

/** How many uncertified posts a reader remembers. An author can replace such a post without end, and none of those is ever certified. */
const TAKEN_MAX = 4_096;

/** How many posts of a history the consumer gets at once, so that it can choose their order. */
const HISTORY_AT_ONCE = 256;

/** A post that another agent has written in its direct conversation. */
export type ReadPost = Post & { readonly reading: ContentReading };

/** The fields by which the log names a post in a direct conversation. */
export const idsOfPost = ({ author, postId }: Post) => ({ conversation: author, post: postId });

/** Selects and processes posts. `Asker` consumes decisions and hellos, and `RequestReceiver` requests and outcomes. */
export interface PostConsumer {
  /** The key prefix of this consumer's history cursors. */
  readonly cursors: string;
  /** Whether to scan a history that has no cursor yet. Otherwise {@link StatementReader.include} must create one. */
  readonly readsNewHistories: boolean;
  includes(author: AgentAddress): boolean;
  wants(reading: ContentReading): boolean;
  /**
   * Stores what the post says. It may get a post more than once, and gets it again later if it throws. `unparsed` is the same post,
   * for a queue: in a Durable Object, an event's content takes little memory until it is used.
   */
  take(post: ReadPost, unparsed: Post): Promise<void>;
}

const isStatement = (post: Post & { readonly address: Address }): boolean =>
  post.author === post.address && readContent(post.content).approval !== undefined;

export class StatementReader {
  readonly #endpoint: ExtendedEndpoint;
  readonly #reader: PostReader;
  readonly #consumer: PostConsumer;
  /** Deduplicates uncertified posts by hash, because a post causes an event at every stage. */
  readonly #taken = new Map<string, Promise<void>>();
  readonly #catchingUp = new CoalescingTask(() => this.#readStore());

  constructor(endpoint: ExtendedEndpoint, reader: PostReader, consumer: PostConsumer) {
    this.#endpoint = endpoint;
    this.#reader = reader;
    this.#consumer = consumer;
  }

  /** Creates the cursor of a conversation, so that `catchUp` scans its history from now on. */
  async include(agent: AgentAddress): Promise<void> {
    if (this.#endpoint.conversationCache === undefined)
      await this.#endpoint.exemptValues.putIfAbsent(this.#consumer.cursors + agent, 0);
  }

  /** Passes a post to the consumer if the consumer wants it. Resolves with whether it did. */
  async take(post: Post & { readonly address: Address }, isCertified: boolean): Promise<boolean> {
    const { hash } = post;
    const taking = this.#startTaking(post);
    if (taking === undefined) return false;
    this.#taken.set(hash, taking);
    const [oldest = hash] = this.#taken.keys();
    if (this.#taken.size > TAKEN_MAX) this.#taken.delete(oldest);
    try {
      await taking;
    } catch (thrown) {
      this.#taken.delete(hash);
      throw thrown;
    }
    if (isCertified) this.#taken.delete(hash);
    return true;
  }

  /** Not async, so that the parsed content is not kept while the consumer's work waits. */
  #startTaking(post: Post & { readonly address: Address }): Promise<void> | undefined {
    const { address, author, hash } = post;
    if (address !== author || !this.#consumer.includes(author)) return undefined;
    const reading = readContent(post.content);
    if (!this.#consumer.wants(reading)) return undefined;
    return this.#taken.get(hash) ?? this.#consumer.take({ ...post, reading }, post);
  }

  /** Like {@link take}, but logs a failure, and then resolves with `undefined`. */
  tryTake(post: Post & { readonly address: Address }, isCertified: boolean): Promise<boolean | undefined> {
    return this.take(post, isCertified).catch(this.#endpoint.log.onFailure("reading a post", idsOfPost(post)));
  }

  /** Takes every post that the store has now. It needs no network. */
  catchUp(): Promise<void> {
    return this.#catchingUp.run();
  }

  /** Acknowledges the consumer's posts once they are taken, until `signal` aborts. Otherwise they would stay in the inbox for ever. */
  async acknowledge(signal: AbortSignal): Promise<void> {
    if (this.#endpoint.state.connection.isReadOnly) return;
    for await (const { message, acknowledge } of this.#reader.cursor().read({ follow: true, signal })) {
      if (await this.tryTake(message, true))
        // A full storage must not end this loop. The next `acknowledge` finds the post again.
        await this.#reader.acknowledge({ acknowledge }).catch(this.#endpoint.log.onFailure("acknowledging posts"));
    }
  }

  /**
   * Takes the uncertified posts that the store has now, and resolves with whether none has failed. Call it before `takeCertified`: a
   * post that is certified meanwhile is then found twice, and not lost.
   */
  async takeUncertified(wanted: (conversation: Address) => boolean): Promise<boolean> {
    const posts = this.#endpoint.state.posts.filter(({ address }) => wanted(address));
    return (await Promise.all(posts.map((post) => this.#takeStatement(post, false)))).every(Boolean);
  }

  /** The same for the certified posts of some agents. */
  async takeCertified(agents: readonly AgentAddress[]): Promise<boolean> {
    const { conversationCache, values } = this.#endpoint;
    // Only a Durable Object has a `conversationCache`.
    if (conversationCache) return agents.length === 0 || this.#readInbox(agents);
    let isDone = true;
    for (const agent of agents)
      isDone &&= await this.#readHistory(agent, (await values.get<number>(this.#consumer.cursors + agent)) ?? 0);
    return isDone;
  }

  /** Without `authors`, it reads every message. */
  async #readInbox(authors: readonly AgentAddress[] = []): Promise<boolean> {
    let isDone = true;
    for await (const { message } of this.#reader.cursor().read({ authors }))
      if (!(await this.#takeStatement(message, true))) isDone = false;
    return isDone;
  }

  async #readStore(): Promise<void> {
    await this.takeUncertified(() => true);
    if (this.#endpoint.conversationCache) return void (await this.#readInbox());
    const endpoint = this.#endpoint;
    const { cursors, readsNewHistories } = this.#consumer;
    const [conversations, stored] = await Promise.all([
      endpoint.conversations(),
      endpoint.values.list<number>(cursors),
    ]);
    const counts = new Map(stored);
    for (const { address, posts } of conversations) {
      const read = counts.get(cursors + address) ?? (readsNewHistories ? 0 : posts);
      if (read < posts && isAgent(address) && this.#consumer.includes(address)) await this.#readHistory(address, read);
    }
  }

  /** The cursor stays before a post that could not be taken. The posts after it are taken all the same. */
  async #readHistory(address: AgentAddress, from: number): Promise<boolean> {
    let read = from;
    let isDone = true;
    let taking: Promise<boolean>[] = [];
    const finish = async (): Promise<void> => {
      for (const isTaken of await Promise.all(taking)) if ((isDone &&= isTaken)) read += 1;
      taking = [];
    };
    for await (const post of this.#endpoint.history(address, { after: from }))
      if (taking.push(this.#takeStatement({ ...post, address }, true)) === HISTORY_AT_ONCE) await finish();
    await finish();
    await this.#endpoint.exemptValues.update<number>(this.#consumer.cursors + address, (other = 0) =>
      Math.max(other, read),
    );
    return isDone;
  }

  /** Skips a device's `hello`, because handling that needs the network. Resolves with `false` after a failure. */
  async #takeStatement(post: Post & { readonly address: Address }, isCertified: boolean): Promise<boolean> {
    return !isStatement(post) || (await this.tryTake(post, isCertified)) !== undefined;
  }
}
