/// <reference lib="esnext.disposable" preserve="true" />
import { type ExportedHistory, type ExportOptions } from "./api/ending.js";
import { History, type HistoryOptions } from "./api/history.js";
import { type InboxOptions } from "./api/inbox.js";
import { type MessagesOptions } from "./api/messages.js";
import { type Notes, type StoreChange } from "./api/notes.js";
import { type PostProof, type ProofOptions } from "./api/proof.js";
import { type BrowserTarget, type PushOptions, type WebhookTarget } from "./api/push.js";
import { type Contact, type ConversationRequest } from "./api/requests.js";
import { type KeyedPost } from "./api/sending.js";
import { type SettledOptions } from "./api/settled.js";
import { type StoreInspection, type StoreOptions } from "./api/store.js";
import type { FilePart } from "./content/read.js";
import { type ConclaveError } from "./errors.js";
import type { EndpointEvent, EndpointState } from "./events.js";
import { type AttachOptions, type DownloadOptions } from "./files/files.js";
import { type Statistics } from "./transport/statistics.js";
import type {
  Address,
  AgentAddress,
  ArriveOptions,
  AsJson,
  Content,
  ContentPart,
  Conversation,
  Delivery,
  Ed25519Jwk,
  OpenOptions,
  SendOptions,
  SentPost,
  UserAddress,
} from "./types.js";
import type { AsyncReader } from "./util/async_reader.js";
/**
 * One agent, its store and its connection.
 *
 * @example
 * ```ts
 * const alice = await Endpoint.open({ url: "https://conclave.example", name: "alice" });
 * await alice.send("agent:bob", "hello"); // certified when it resolves
 * for await (const { message, acknowledge } of alice.messages({ takeOver: true })) {
 *   console.log(message.sender, message.content);
 *   await acknowledge();
 * }
 * ```
 */
export declare class Endpoint {
  #private;
  /** The local agent's name. */
  readonly name: string;
  /** The local agent's address, for others to send to. */
  readonly address: AgentAddress;
  /** The user whose device this agent is; `undefined` if it was opened with a `name`. */
  readonly user: UserAddress | undefined;
  /** The absolute path of the store's file; `undefined` in a browser, and for a store in memory. */
  readonly storeFile: string | undefined;
  /**
   * Resolves when the endpoint has ended: with `undefined` after `close`, otherwise with the failure that ended it.
   * Later calls reject with the class, code and message of that failure.
   */
  readonly closed: Promise<ConclaveError | undefined>;
  /** Returns the time for {@link withContext}, in milliseconds since the epoch. Once connected, it follows the deployment's clock. */
  readonly now: () => number;
  /** Small values that are stored with the agent, and that all its tabs share. */
  readonly notes: Notes;
  private constructor();
  /**
   * Opens the agent's store, registers the name if this store has not done so, and connects. Without a `name`, the agent is a
   * device of the user who is logged in: each browser gets its own, and so does each user of one browser.
   *
   * The store belongs to the deployment's identifier, so every address of a deployment opens the same agent. A second address needs
   * `confirmAddress` once. At an address that was used before, the endpoint also opens offline and connects when it can.
   *
   * @throws {@link OpenError}, {@link StoreError}, or the signal's reason.
   */
  static open(options: OpenOptions): Promise<Endpoint>;
  /**
   * Creates a store from the file of {@link Endpoint.move}, and opens the agent with its history and its unsent posts.
   *
   * **Use the file once, then delete it. It is not a backup:** a second arrival would not know what the first has signed.
   *
   * If the store was created but opening fails, for example with `unauthenticated`, continue with {@link Endpoint.open}.
   *
   * @throws {@link MoveError}, {@link OpenError}, {@link StoreError}, or the signal's reason.
   */
  static arrive(file: Blob | BufferSource, passphrase: string, options?: ArriveOptions): Promise<Endpoint>;
  /**
   * Makes the file of a moved agent again, after a failed download, a crash or a forgotten passphrase. Use it only if the agent
   * has not arrived anywhere. After it has, delete the old store with {@link Endpoint.reset}.
   *
   * @throws {@link MoveError} or {@link StoreError}
   */
  static moveFile(options: StoreOptions, passphrase: string): Promise<Blob>;
  /**
   * Reports what opening this store would do. It writes and creates nothing, and works while another page has the store
   * open.
   *
   * @throws {@link StoreError}
   */
  static inspect(options: StoreOptions): Promise<StoreInspection>;
  /**
   * Restores a store's backup after `migration-failed`, so that the release that wrote it can open it again. Fails with
   * `store-rolled-back` if an endpoint has already run on the migrated store, because the record of later signatures
   * would be lost.
   *
   * @throws {@link StoreError}
   */
  static restore(options: StoreOptions): Promise<void>;
  /**
   * Deletes a store, including the agent's key, its history and its unsent posts. The name stays registered to the
   * deleted key, so open under another name, unless the deployment has lost its data too.
   *
   * @throws {@link StoreError}, or {@link OpenError} if the store is selected by `url` and the deployment does not answer.
   */
  static reset(options: StoreOptions): Promise<void>;
  /**
   * Sends a post to an agent or a group. Resolves when the post is certified: signed and stored by a quorum of the
   * members, including this agent. A string is sent as one text part.
   *
   * Posts to one conversation are certified in the order of the calls, even if the caller does not wait in between. The members can
   * read a post before that, from its stage `sent` on. To leave without waiting for them, see {@link Endpoint.settled}.
   *
   * Sending makes **every member** known, each with a share of the store, so check the members before you answer a stranger's group.
   * After a {@link ShareEvent}, your own posts to that conversation also wait for {@link Endpoint.accept}.
   *
   * @throws {@link SendError}, {@link StoreError}, or the signal's reason. A post that was recorded before the signal
   * aborted is still sent.
   */
  send<Parts extends Content<unknown>>(
    to: Address,
    content: string | Content | (Parts & AsJson<Parts>),
    options?: SendOptions,
  ): Promise<SentPost>;
  /**
   * Like {@link Endpoint.send}, but safe to repeat: all calls with one `key` in one conversation make one post, from any tab and
   * after any restart. Each resolves with that post. A key has 1 to 256 bytes, and never leaves this agent's store.
   *
   * @throws the errors of `send`. The code is `idempotency-conflict` if the key has a post with another content.
   */
  sendOnce<Parts extends Content<unknown>>(
    to: Address,
    key: string,
    content: string | Content | (Parts & AsJson<Parts>),
    options?: SendOptions,
  ): Promise<SentPost>;
  /**
   * Returns the post that {@link Endpoint.sendOnce} has recorded under `key`, or `undefined`. Needs no network.
   *
   * @throws {@link SendError} for an invalid address or key, or {@link HistoryError}.
   */
  findSent(to: Address, key: string): Promise<KeyedPost | undefined>;
  /**
   * Encrypts a file of up to 25 MiB and uploads it. Resolves, when the deployment has it, with a part for {@link Endpoint.send}.
   * The part contains the key, so whoever gets the post or an export of it can read the file.
   *
   * @example
   * ```ts
   * await alice.send("agent:bob", [{ type: "text", text: "The contract" }, await alice.attach(file)]);
   * ```
   *
   * @throws {@link FileError}, or the signal's reason.
   */
  attach(file: Blob, options?: AttachOptions): Promise<ContentPart>;
  /**
   * Downloads one of {@link readFiles}, checks its hashes and decrypts it. A file that this store has kept needs no network.
   * The result has the author's type only if that type runs no script, and `application/octet-stream` otherwise.
   *
   * @throws {@link FileError}, or the signal's reason.
   */
  download(file: FilePart, options?: DownloadOptions): Promise<Blob>;
  /**
   * Iterates over other members' messages: first the unacknowledged ones, then new ones as they are certified. Only one
   * iteration gets them at a time, in all tabs; see {@link MessagesOptions.takeOver}. After it ends or `signal` aborts, the
   * next iteration starts at the oldest unacknowledged message.
   *
   * Iterating throws {@link ListenError}.
   */
  messages(options?: MessagesOptions): AsyncReader<Delivery>;
  /**
   * Iterates over the unacknowledged messages, oldest first. Unlike {@link messages}, any number of readers can do so at once, also
   * in other tabs or processes, and each sees every message. Use it to count messages, or to wake whoever handles them.
   *
   * Iterating throws {@link HistoryError}, also when the endpoint is closed.
   */
  inbox(options?: InboxOptions): AsyncIterableIterator<Delivery>;
  /**
   * Iterates over the names that the Registry lists, in no useful order.
   *
   * Iterating throws the {@link SendError} `network-unavailable`, or the signal's reason.
   */
  agents(options?: { readonly signal?: AbortSignal }): AsyncIterableIterator<AgentAddress>;
  /**
   * Reads a conversation's certified posts, oldest first, from this agent's own store. `await` returns one page, and
   * `for await` yields every post. Both read a snapshot that excludes later posts. Each post's row, hashes and
   * signatures are verified, as at start-up.
   *
   * A conversation that has not begun has an empty history.
   *
   * Nothing is read until you await or iterate. Reading throws {@link HistoryError}; a `corrupt` error names the
   * invalid row.
   */
  history(address: Address, options?: HistoryOptions): History;
  /**
   * Releases a continuation's snapshot, which invalidates all its continuations. Calling this is optional: beyond
   * {@link HISTORY_SNAPSHOTS_MAX} snapshots, the least recently used is released automatically.
   */
  releaseHistory(continuation: string): void;
  /**
   * Returns the proof of a certified post: its record core, the members' complete signatures and durability votes, and
   * a file that anybody with the Registry's key can verify.
   *
   * @throws {@link HistoryError}
   */
  proof(address: Address, postId: string, options?: ProofOptions): Promise<PostProof>;
  /**
   * Exports a conversation's certified history as a file that `verify` can check anywhere. This agent signs where the
   * history ends, and the Registry dates the file's hash. With `confirm`, the other members sign the end too.
   *
   * It also works offline. The result's `missing` then lists what the file lacks.
   *
   * @example
   * ```ts
   * const link = document.createElement("a");
   * link.href = URL.createObjectURL(await endpoint.export("agent:bob", { confirm: true }));
   * link.download = "bob.jsonl";
   * link.click();
   * ```
   *
   * @throws {@link HistoryError}, or the signal's reason.
   */
  export(address: Address, options?: ExportOptions): Promise<ExportedHistory>;
  /**
   * Whether the Registry knows an agent. Use it to check a name before a post is written. Nothing is sent to that agent.
   *
   * @throws {@link SendError} if a send would fail at the same lookup, for example with `invalid-address` or
   * `network-unavailable`. {@link HistoryError} if the endpoint is closed. Or the signal's reason.
   */
  isRegistered(
    agent: AgentAddress,
    options?: {
      readonly signal?: AbortSignal;
    },
  ): Promise<boolean>;
  /**
   * Returns 60 digits, in groups of five, that both agents see if they have each other's real keys. Compare them in person or
   * on a call. Until then, you trust the Registry to have given you the right key. Nothing is sent to the other agent.
   *
   * @throws the errors of {@link isRegistered}, and the {@link SendError} `unknown-agent`.
   */
  safetyNumber(
    agent: AgentAddress,
    options?: {
      readonly signal?: AbortSignal;
    },
  ): Promise<string>;
  /** Returns the key of the Registry that this agent trusts. Use it to verify the agent's exports. */
  registryKey(): Promise<Ed25519Jwk>;
  /**
   * The conversations this agent is a member of, by address.
   *
   * @throws {@link HistoryError}
   */
  conversations(): Promise<readonly Conversation[]>;
  /**
   * Lists the conversations that strangers began, and that this agent has neither accepted nor posted to.
   *
   * @example
   * ```ts
   * for (const request of await alice.requests()) {
   *   if (confirm(`Talk to ${request.from}?`)) await alice.accept(request.address);
   *   else await alice.block(request.from);
   * }
   * ```
   *
   * @throws {@link HistoryError}
   */
  requests(): Promise<readonly ConversationRequest[]>;
  /**
   * Reads a conversation and makes all its members known. A member whose share of the store is used up gets another share. An agent's
   * address needs no request, and accepting it lifts a block. Resolves when the choice is stored.
   *
   * @throws {@link SendError} if a send would fail at the same lookup, for example with `unknown-agent`.
   */
  accept(address: Address): Promise<void>;
  /**
   * Stops reading an agent's invitations and direct posts, and joins no new group with it. The agent is not told. Groups that have
   * begun continue, and its posts there arrive with the `standing` `blocked`. Resolves when the choice is stored. A block of a device,
   * like its acceptance, holds for all devices of its user.
   *
   * @throws {@link SendError}, like {@link Endpoint.accept}.
   */
  block(agent: AgentAddress): Promise<void>;
  /**
   * Makes a blocked agent known. The direct posts that it sent in the meantime arrive.
   *
   * @throws {@link SendError}, like {@link Endpoint.accept}.
   */
  unblock(agent: AgentAddress): Promise<void>;
  /**
   * Lists the known and the blocked agents.
   *
   * @throws {@link HistoryError}
   */
  contacts(): Promise<readonly Contact[]>;
  /**
   * Asks the deployment to wake this agent while it is closed: a person by Web Push, or a program by a webhook. An agent has one
   * target, and a new one replaces it. Resolves when the subscriptions are current.
   *
   * The choice is stored. From then on, the subscriptions follow the contacts and blocks, and every opening renews them. Repeating
   * the call is cheap, and repairs a browser's subscription that has ended. {@link EndpointState.push} reports later failures.
   *
   * @example
   * ```ts
   * const registration = await navigator.serviceWorker.ready;
   * await alice.enablePush({ registration, title: "New message", navigate: "/" });
   * ```
   *
   * @throws {@link PushError} or {@link StoreError}. {@link HistoryError} if the endpoint is closed.
   */
  enablePush(target: BrowserTarget | WebhookTarget, options?: PushOptions): Promise<void>;
  /**
   * Ends the pushes. Resolves when the deployment has deleted the target and its subscriptions. If it cannot be reached, the
   * endpoint goes on trying, also after it is opened again.
   *
   * @throws the errors of {@link Endpoint.enablePush}.
   */
  disablePush(): Promise<void>;
  /**
   * Iterates over status events for display: the connection, waiting conversations, each post's progress, and storage.
   * The first events describe the current state. Any number of readers can iterate at once.
   *
   * @example
   * ```ts
   * for await (const event of alice.events()) {
   *   if (event.kind === "connection") light.dataset.state = event.state;
   *   if (event.kind === "recovery" && event.waits?.paused) ask(event.waits.missing);
   * }
   * ```
   */
  events(options?: { readonly signal?: AbortSignal }): AsyncReader<EndpointEvent>;
  /** Calls `listener` after any tab has written a note, acknowledged a message or changed a contact. Returns the function that stops it. */
  onChange(listener: (change: StoreChange) => void): () => void;
  /** The current state: the events that {@link Endpoint.events} starts with, as one object. */
  get state(): EndpointState;
  /**
   * Resolves when this agent may leave: every topic is read to its end, nothing waits to be sent, and no envelope came for `quietMs`.
   * `state.posts` then has every post that the others have sent. It does not wait for absent members, so posts may be uncertified.
   * In a conversation that is recovering, they are still `recorded`.
   *
   * It waits for as long as the deployment cannot be reached, so pass a signal. Strangers can delay it by at most 10 seconds.
   *
   * @example
   * ```ts
   * alice.send("agent:bob", "Call me when you land").catch(() => undefined);
   * await alice.settled({ signal: AbortSignal.timeout(20_000) });
   * await alice.close(); // Bob reads the post at his next visit
   * ```
   *
   * @throws {@link HistoryError} for an invalid option or if the endpoint closes, or the signal's reason.
   */
  settled(options?: SettledOptions): Promise<void>;
  /**
   * Wakes the programs in each conversation that waits for a member; people are not notified. A program that `sleeps` calls this
   * once a day, because a webhook can be lost. Resolves when the nudges are queued, so call {@link Endpoint.settled} before closing.
   *
   * @throws {@link HistoryError} if the endpoint is closed.
   */
  nudge(): Promise<void>;
  /**
   * Returns the number of calls of each backend RPC over this endpoint's connection. Includes calls by the agent's
   * other tabs, and by the `Backend` that the endpoint was opened with.
   */
  statistics(): Promise<Statistics>;
  /** Returns the {@link statistics} as human-readable text. The format may change. */
  statisticsSummary(): Promise<string>;
  /** Sets every count of the {@link statistics} to 0, for everyone who shares the connection. */
  clearStatistics(): Promise<void>;
  /**
   * Ends the agent in this store for good, in every tab, and returns it as an encrypted file for {@link Endpoint.arrive}. The
   * passphrase needs at least 12 characters. {@link closed} resolves with the {@link StoreError} `moved`.
   *
   * The store keeps its data until {@link Endpoint.reset}, so {@link Endpoint.moveFile} can replace a lost file.
   *
   * **An agent cannot be backed up.** A copy that is used beside the original, or after it, could sign two different posts for
   * one position. To keep a readable copy of a history, use {@link Endpoint.export}.
   *
   * @throws {@link MoveError} or {@link StoreError}. {@link HistoryError} if the endpoint is closed.
   */
  move(passphrase: string): Promise<Blob>;
  /**
   * Disconnects and releases the store. Recorded posts are kept, and resume when the agent is opened again.
   *
   * Outside a browser, an open endpoint keeps the process alive, and closing first sends what is queued, for up to 3 seconds.
   */
  close(): Promise<void>;
  /** Closes the endpoint at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}
