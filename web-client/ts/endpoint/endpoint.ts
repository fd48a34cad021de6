/// <reference lib="esnext.disposable" preserve="true" />
/**
 * An app needs one object for its agent, wherever the engine runs: in this tab, in a worker or in another tab. `Endpoint` is that facade.
 * Its methods check their options, and pass the call to the engine through `#client`. Start at `Endpoint.open`.
 *
 * The file is long because its comments are the API's reference. Logic belongs in the parts beside it.
 */
import type { Connection } from "../backend/transport/connection.js";
import { type Statistics, summary } from "../backend/transport/statistics.js";
import { browser } from "../hosts/browser/browser.js";
import type { Host } from "../hosts/host.js";
import { isPlatform } from "../hosts/select.js";
import type { AgentPage } from "../owner/directory.js";
import type { ViewEvent } from "../owner/messages.js";
import type { EndpointSettings } from "../owner/settings.js";
import { canonicalAddress, checkAddress } from "../rules/addresses.js";
import type { FilePart } from "../rules/content/read.js";
import { ConclaveError, invalidOptions } from "../rules/errors.js";
import type { EndpointEvent, EndpointState, Wait } from "../rules/events.js";
import { LIMITS } from "../rules/limits.js";
import type { Log } from "../rules/log/log.js";
import type {
  Address,
  AgentAddress,
  AsJson,
  Contact,
  Content,
  ContentPart,
  Conversation,
  Delivery,
  Ed25519Jwk,
  Invitation,
  SendOptions,
  SentPost,
  UserAddress,
} from "../rules/types.js";
import type { AsyncReader } from "../rules/util/async_reader.js";
import { bindMembers } from "../rules/util/proxy.js";
import { allKeysOf } from "../rules/conversation_keys.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import { Clock } from "../time/clock.js";
import { ConversationCache } from "./conversation_cache.js";
import { Events } from "./events.js";
import { type AttachOptions, type DownloadOptions, Files } from "./files/files.js";
import { exportConversation, type ExportedHistory, type ExportOptions } from "./history/ending.js";
import { History, type HistoryOptions, Snapshots } from "./history/history.js";
import { type PostProof, type ProofOptions, readProof } from "./history/proof.js";
import { EarlyClient, type EarlyStore } from "./opening/early_client.js";
import { DeviceStates } from "./opening/device_states.js";
import { invitationOf } from "./opening/invitations.js";
import { moveAgent, unpackAgent } from "./opening/moving.js";
import { checkOpenOptions, type DeploymentOptions, type SetupOptions } from "./opening/open_options.js";
import { openEndpoint } from "./opening/opening.js";
import type { KeyedPost, StoreInspection } from "../wasm/results.js";
import { SelectedStore, type StoreOptions } from "./opening/store.js";
import { ActivityWatch } from "./activity_watch.js";
import { watchForWaking } from "./opening/waking.js";
import { checkOptions } from "./options.js";
import { PendingSends } from "./posts/pending_sends.js";
import { UnloadPrompt } from "./posts/unload_prompt.js";
import { deploymentClock } from "./posts/clock.js";
import { type InboxOptions, readInbox } from "./posts/inbox.js";
import { Messages, type MessagesOptions } from "./posts/messages.js";
import { findSent, send, sendOnce } from "./posts/sending.js";
import { type SettledOptions, reportUnsentOnce, untilQuiet } from "./posts/settled.js";
import { BrowserSubscription, withPushLock } from "./push/browser_subscription.js";
import { servePushInPage } from "./push/in_page.js";
import { type BrowserTarget, enablePush, type PushOptions, type WebhookTarget } from "./push/targets.js";
import { UserRegistry } from "./user_registry.js";
import { type Values, valuesOf } from "./values.js";

/** How long `close` waits until everything is sent. */
const DRAIN_MS = 3_000;

/** How to open an endpoint. */
export type OpenOptions = DeploymentOptions & EndpointOptions;

/** The options of `Endpoint.arrive`: those of `Endpoint.open`. The file gives the name, and the default for `url`. */
export type ArriveOptions = Partial<DeploymentOptions> & Omit<EndpointOptions, "name" | "user">;

/** The options of `Endpoint.open`, apart from those that select the deployment. */
export interface EndpointOptions extends SetupOptions {
  /**
   * Called with the endpoint while its store is still being checked, so that a page can show `conversations` and a
   * `conversation` at once. They have only certified posts until the check ends, and no unread marks or invitations.
   *
   * Calls that would sign or change anything wait until the endpoint is open. If `Endpoint.open` rejects, the rows give way to its error. Otherwise it
   * resolves with the same endpoint.
   *
   * It is not called if there is no post to show, if another tab has the store open, or with `verifyAll` or `readOnly`.
   */
  readonly onReadable?: (endpoint: Endpoint) => void;
}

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
export class Endpoint {
  /** The local agent's name. */
  readonly name: string;
  /** The local agent's address, for others to send to. */
  readonly address: AgentAddress;
  /** The user whose device this agent is; `undefined` if it was opened with a `name`. */
  readonly user: UserAddress | undefined;
  /** Small values that are stored with the agent, and that all its tabs share. */
  readonly values: Values;
  /**
   * The same values, but their quota refuses no write. It is for the writes that finish work which the quota has admitted.
   *
   * @internal
   */
  readonly exemptValues: Values;
  /** @internal */
  readonly early: EarlyStore | undefined;
  /** @internal Settles like `Endpoint.open`. With `onReadable`, an app has its endpoint before that. */
  readonly opened: Promise<void>;
  /** The absolute path of the store's file; `undefined` in a browser, and for a store in memory. */
  readonly storeFile: string | undefined;
  /**
   * Resolves when the endpoint has ended: with `undefined` after `close`, otherwise with the failure that ended it.
   * Later calls reject with the class, code and message of that failure.
   */
  readonly closed: Promise<ConclaveError | undefined>;
  /** Like {@link checkedNow}, for a time that is only shown. It cannot wait, so it is ahead for a moment if the local clock is set ahead. */
  readonly now: () => number;
  /**
   * Resolves with the time for {@link withContext}, in milliseconds since the epoch. Once connected, it follows the deployment's clock.
   * If the local clock has jumped or the device has slept, it first asks the deployment, for two seconds at most. It never rejects.
   */
  readonly checkedNow: () => Promise<number>;
  /** @internal */
  readonly clock = new Clock();
  /** @internal */
  readonly limits = LIMITS;
  /** @internal */
  readonly log: Log;
  /** @internal */
  readonly userRegistry: UserRegistry;
  /** @internal */
  readonly pendingSends: PendingSends;
  /**
   * `undefined` unless the endpoint loads its conversations lazily, as in a Durable Object.
   *
   * @internal
   */
  readonly conversationCache: ConversationCache | undefined;

  /** Sends calls to the engine, in whichever tab or worker it runs. */
  readonly #client: EndpointClient;
  /** The platform's storage and locks: those of a browser, of Node or of a Durable Object. */
  readonly #host: Host;
  readonly #settings: EndpointSettings;
  readonly #files: Files;
  readonly #events: Events;
  readonly #activity: ActivityWatch | undefined;
  readonly #snapshots = new Snapshots();

  private constructor(host: Host, settings: EndpointSettings, client: EndpointClient, connection: Connection) {
    bindMembers(this);
    this.name = settings.name;
    this.address = `agent:${settings.name}`;
    this.user = settings.user;
    this.values = valuesOf(client);
    this.exemptValues = valuesOf(client, true);
    this.early = client instanceof EarlyClient ? client : undefined;
    this.opened = this.early?.opened ?? Promise.resolve();
    this.#host = host;
    this.#settings = settings;
    this.storeFile = host.pathOf?.(settings.store);
    this.closed = client.closed;
    this.log = client.log;
    this.#events = new Events(client, this.address, host.lazy !== undefined);
    ({ now: this.now, checkedNow: this.checkedNow } = deploymentClock(client, this.#events));
    this.userRegistry = new UserRegistry(client, connection, this.address, settings.asksAboutNewDevices === true);
    this.pendingSends = new PendingSends(client, { canSignOut: this.user !== undefined });
    this.#events.listen((event) => event.kind === "post" && this.pendingSends.onStored(event.postId));
    const unloadPrompt = new UnloadPrompt(() => this.state);
    this.#events.listen((event) => unloadPrompt.onEvent(event));
    void this.closed.then(() => unloadPrompt.reset());
    this.conversationCache = host.lazy && new ConversationCache(client);
    this.#client = client;
    this.#files = new Files(host, settings.store, client, connection);
    this.#activity = this.user === undefined || client.isReadOnly ? undefined : new ActivityWatch(client);
    if (isPlatform(host)) watchForWaking(client);
  }

  /**
   * Opens the agent's store, registers the name if this store has not done so, and connects. Without a `name`, the agent is a
   * device of the user who is logged in: each browser gets its own, and so does each user of one browser.
   *
   * The store belongs to the deployment's identifier, so every address of a deployment opens the same agent. A second address needs
   * `confirmAddress` once. At an address that was used before, the endpoint also opens offline and connects when it can.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  static async open(options: OpenOptions): Promise<Endpoint> {
    checkOpenOptions(options);
    const endpoint = await openEndpoint(options, (...parts) => new Endpoint(...parts));
    // A sandboxed frame may not use service workers.
    if (endpoint.#host === browser)
      servePushInPage(endpoint).catch(endpoint.log.onFailure("watching the push subscription"));
    return endpoint;
  }

  /**
   * Creates a store from the file of {@link Endpoint.move}, and opens the agent with its history and its unsent posts.
   *
   * **Use the file once, then delete it. It is not a backup:** a second arrival would not know what the first has signed.
   *
   * If the store was created but opening fails, for example with `unauthenticated`, continue with {@link Endpoint.open}.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  static async arrive(file: Blob | BufferSource, passphrase: string, options: ArriveOptions = {}): Promise<Endpoint> {
    checkOpenOptions(options);
    return Endpoint.open(await unpackAgent(file, passphrase, options));
  }

  /**
   * Makes the file of a moved agent again, after a failed download, a crash or a forgotten passphrase. Use it only if the agent
   * has not arrived anywhere. After it has, delete the old store with {@link Endpoint.reset}.
   *
   * @throws {@link ConclaveError}
   */
  static async moveFile(options: StoreOptions, passphrase: string): Promise<Blob> {
    return new SelectedStore(options).moveFile(passphrase);
  }

  /**
   * Reports what opening this store would do. It writes and creates nothing, and works while another page has the store
   * open.
   *
   * @throws {@link ConclaveError}
   */
  static async inspect(options: StoreOptions): Promise<StoreInspection> {
    return new SelectedStore(options).inspect();
  }

  /**
   * Restores a store's backup after `migration-failed`, so that the release that wrote it can open it again. Fails with
   * `not-found` if an endpoint has already run on the migrated store, because the record of later signatures
   * would be lost.
   *
   * @throws {@link ConclaveError}
   */
  static async restore(options: StoreOptions): Promise<void> {
    return new SelectedStore(options).restore();
  }

  /**
   * Deletes a store, including the agent's key, its history and its unsent posts. The name stays registered to the
   * deleted key, so open under another name, unless the deployment has lost its data too.
   *
   * @throws {@link ConclaveError} if the store is selected by `url` and the deployment does not answer.
   */
  static async reset(options: StoreOptions): Promise<void> {
    return new SelectedStore(options).reset();
  }

  /**
   * Sends a post to an agent or a group. Resolves when the post is certified: signed and stored by a quorum of the
   * members, including this agent. A string is sent as one text part. With `{ until: "stored" }`, it waits only for the store.
   * Until the post is stored, a browser asks the person before it leaves the page.
   *
   * Posts to one conversation are certified in the order of the calls, even if the caller does not wait in between. The members can
   * read a post before that, from its stage `sent` on. To leave without waiting for them, see {@link Endpoint.settled}.
   *
   * Sending makes **every member** known, each with a storage quota, so check the members before you answer a stranger's group.
   * After a {@link QuotaEvent}, your own posts to that conversation also wait for {@link Endpoint.accept}.
   *
   * @throws {@link ConclaveError}, or the signal's reason. A post that was recorded before the signal
   * aborted is still sent.
   */
  async send<Parts extends Content<unknown>>(
    to: Address,
    content: string | Content | (Parts & AsJson<Parts>),
    options: SendOptions = {},
  ): Promise<SentPost> {
    checkOptions.send(options);
    this.#activity?.onSend();
    return send(this.#client, this.pendingSends, to, content, options);
  }

  /**
   * Like {@link Endpoint.send}, but safe to repeat: all calls with one `key` in one conversation make one post, from any tab and
   * after any restart. Each resolves with that post. A key has 1 to 256 bytes, and never leaves this agent's store.
   * A call that differs only in its {@link withContext context}, even in `replyTo`, is a repeat. The post keeps its first context.
   *
   * @throws the errors of `send`. The code is `idempotency-conflict` if the key has a post with another content.
   */
  async sendOnce<Parts extends Content<unknown>>(
    to: Address,
    key: string,
    content: string | Content | (Parts & AsJson<Parts>),
    options: SendOptions = {},
  ): Promise<SentPost> {
    checkOptions.send(options);
    this.#activity?.onSend();
    return sendOnce(this.#client, this.pendingSends, to, key, content, options);
  }

  /**
   * Returns the post that {@link Endpoint.sendOnce} has recorded under `key`, or `undefined`. Needs no network.
   *
   * Call it before `sendOnce` if each attempt makes another text or uploads a file. A key never expires.
   *
   * @throws {@link ConclaveError} for an invalid address or key, or if the endpoint is closed.
   */
  findSent(to: Address, key: string): Promise<KeyedPost | undefined> {
    return findSent(this.#client, to, key);
  }

  /**
   * Encrypts a file of up to 25 MiB and uploads it. Resolves, when the deployment has it, with a part for {@link Endpoint.send}.
   * An `AgentObject` attaches and downloads files of up to 8 MiB.
   * The part contains the key, so whoever gets the post or an export of it can read the file.
   *
   * One part can go to several conversations. Sending it again does not make the deployment keep the file longer: download the file
   * and attach it again. A tab runs four transfers at once, and each holds its whole file in memory.
   *
   * @example
   * ```ts
   * await alice.send("agent:bob", [{ type: "text", text: "The contract" }, await alice.attach(file)]);
   * ```
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async attach(file: Blob, options: AttachOptions = {}): Promise<ContentPart> {
    checkOptions.attach(options);
    return this.#files.attach(file, options);
  }

  /**
   * Downloads one of {@link readFiles}, checks its hashes and decrypts it. A file that this store has kept needs no network.
   * The result has the author's type only if that type runs no script, and `application/octet-stream` otherwise.
   *
   * The store keeps up to 1,000 files and 256 MiB, and adds none while the site uses half of its quota. {@link Endpoint.move} leaves them
   * behind.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async download(file: FilePart, options: DownloadOptions = {}): Promise<Blob> {
    checkOptions.download(options);
    return this.#files.download(file, options);
  }

  /**
   * Iterates over other members' messages: first the unacknowledged ones, then new ones as they are certified. Only one
   * iteration gets them at a time, in all tabs; see {@link MessagesOptions.takeOver}. After it ends or `signal` aborts, the
   * next iteration starts at the oldest unacknowledged message.
   *
   * Iterating throws {@link ConclaveError}.
   */
  messages(options: MessagesOptions = {}): AsyncReader<Delivery> {
    checkOptions.messages(options);
    return new Messages(this.#client, options);
  }

  /**
   * Iterates over the unacknowledged messages, oldest first. Unlike {@link messages}, any number of readers can do so at once, also
   * in other tabs or processes, and each sees every message. Use it to count messages, or to wake whoever handles them.
   *
   * Iterating throws {@link ConclaveError}, also when the endpoint is closed.
   */
  inbox(options: InboxOptions = {}): AsyncIterableIterator<Delivery> {
    checkOptions.inbox(options);
    return readInbox(this.#client, options);
  }

  /**
   * Reads a conversation's certified posts, oldest first, from this agent's own store. `await` returns one page, and
   * `for await` yields every post. Both read a snapshot that excludes later posts. Each post's row, hashes and
   * signatures are verified, as at start-up.
   *
   * Pass `last` to read only the most recent posts. A conversation that has not begun has an empty history.
   *
   * Nothing is read until you await or iterate. Reading throws {@link ConclaveError}; a `corrupt` error names the
   * invalid row.
   */
  history(address: Address, options: HistoryOptions = {}): History {
    checkOptions.history(options);
    return new History(this.#client, this.#snapshots, address, options, { isLazy: this.#host.lazy !== undefined });
  }

  /**
   * Releases a continuation's snapshot, which invalidates all its continuations. Calling this is optional: beyond
   * 64 snapshots, the least recently used is released automatically.
   */
  releaseHistory(continuation: string): void {
    this.#snapshots.release(continuation);
  }

  /**
   * Says when the backend got the posts with these hashes from their authors, announced or certified, in milliseconds since the epoch.
   * No member can set this time back, and it does not depend on when this agent has read the post. A text that replaces an announced one
   * has another hash, and so its own time. The time is not signed, and no export has it.
   *
   * It is `undefined` for this agent's own posts, and for a post that it has only got as a record: after a restore of the backend, from an
   * author who hid the proposal from it, or, except in an `AgentObject`, after it was away from a group of four or more.
   *
   * @example
   * ```ts
   * const [time] = await endpoint.receivedAt(message.address, [message.hash]);
   * ```
   *
   * @throws {@link ConclaveError} `invalid-address`
   */
  async receivedAt(address: Address, hashes: readonly string[]): Promise<(number | undefined)[]> {
    checkAddress(address);
    if (!Array.isArray(hashes)) throw invalidOptions("`hashes` is not an array");
    const times = await this.#client.call("arrivals", [canonicalAddress(address, this.address), [...hashes]]);
    return times.map((time) => time || undefined);
  }

  /**
   * Says whom a conversation awaits and since when, or `undefined` if it awaits no other member. Every post waits for a moment, so look at
   * `since` before you name anybody.
   *
   * It is what this agent has read so far, and no proof. An author who signs different proposals for different members makes them seem missing.
   *
   * @throws {@link ConclaveError} `invalid-address`
   */
  async awaited(address: Address): Promise<Wait | undefined> {
    checkAddress(address);
    return this.#client.call("awaited", [canonicalAddress(address, this.address)]);
  }

  /**
   * Returns the proof of a certified post: its record core, the members' complete signatures and durability votes, and
   * a file that anybody with the Registry's key can verify.
   *
   * @throws {@link ConclaveError}
   */
  async proof(address: Address, postId: string, options: ProofOptions = {}): Promise<PostProof> {
    checkOptions.proof(options);
    return readProof(this.#client, address, postId, options);
  }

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
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async export(address: Address, options: ExportOptions = {}): Promise<ExportedHistory> {
    checkOptions.export(options);
    return exportConversation(this.#client, this, address, options);
  }

  /**
   * Iterates over the names that the Registry lists, in no useful order.
   *
   * Iterating throws the {@link ConclaveError} `network-unavailable`, or the signal's reason.
   */
  async *agents(options: { readonly signal?: AbortSignal } = {}): AsyncIterableIterator<AgentAddress> {
    checkOptions.onlySignal(options);
    for (let after: string | undefined = ""; after !== undefined; ) {
      const page: AgentPage = await this.#client.call("agents", [after], options.signal);
      yield* page.agents;
      after = page.next;
    }
  }

  /**
   * Whether the Registry knows an agent. Use it to check a name before a post is written. Nothing is sent to that agent.
   *
   * @throws {@link ConclaveError} if a send would fail at the same lookup, for example with `invalid-address` or
   * `network-unavailable`, and if the endpoint is closed. Or the signal's reason.
   */
  async isRegistered(agent: AgentAddress, options: { readonly signal?: AbortSignal } = {}): Promise<boolean> {
    checkOptions.onlySignal(options);
    options.signal?.throwIfAborted();
    if (typeof agent !== "string") throw new ConclaveError("invalid-address", "an address is a string");
    return this.#client.call("isRegistered", [agent], options.signal);
  }

  /**
   * Returns 60 digits, in groups of five, that both agents see if they have each other's real keys. Compare them in person or
   * on a call. Until then, you trust the Registry to have given you the right key. Nothing is sent to the other agent.
   *
   * @throws the errors of {@link Endpoint.isRegistered}, and the {@link ConclaveError} `unknown-agent`.
   */
  async safetyNumber(agent: AgentAddress, options: { readonly signal?: AbortSignal } = {}): Promise<string> {
    checkOptions.onlySignal(options);
    if (typeof agent !== "string") throw new ConclaveError("invalid-address", "an address is a string");
    return this.#client.call("safetyNumber", [this.address, agent], options.signal);
  }

  /** Returns the key of the Registry that this agent trusts. Use it to verify the agent's exports. */
  async registryKey(): Promise<Ed25519Jwk> {
    return this.#client.call("registryKey", []);
  }

  /**
   * The conversations this agent is a member of, by address.
   *
   * @throws {@link ConclaveError}
   */
  async conversations(): Promise<readonly Conversation[]> {
    return this.#client.call("conversations", []);
  }

  /**
   * Lists the conversations that strangers began, and that this agent has neither accepted nor posted to.
   *
   * @example
   * ```ts
   * for (const invitation of await alice.invitations()) {
   *   if (confirm(`Talk to ${invitation.from}?`)) await alice.accept(invitation.address);
   *   else await alice.block(invitation.from);
   * }
   * ```
   *
   * @throws {@link ConclaveError}
   */
  async invitations(): Promise<readonly Invitation[]> {
    const invitations = await this.#client.call("invitations", []);
    return invitations.map((one) => invitationOf(this.#client, new DeviceStates(this.userRegistry), one));
  }

  /**
   * Reads a conversation and makes all its members known. A member whose storage quota is used up gets another quota. An agent's
   * address needs no invitation, and accepting it lifts a block. Resolves when the choice is stored.
   *
   * @throws {@link ConclaveError} if a send would fail at the same lookup, for example with `unknown-agent`.
   */
  async accept(address: Address): Promise<void> {
    await this.#client.call("choose", ["accept", String(address)]);
  }

  /**
   * Stops reading an agent's invitations and direct posts, and joins no new group with it. The agent is not told. Groups that have
   * begun continue, and its posts there arrive with the `standing` `blocked`. Resolves when the choice is stored. A block of a device,
   * like its acceptance, holds for all devices of its user.
   *
   * @throws {@link ConclaveError}, like {@link Endpoint.accept}.
   */
  async block(agent: AgentAddress): Promise<void> {
    await this.#client.call("choose", ["block", String(agent)]);
  }

  /**
   * Makes a blocked agent known. The direct posts that it sent in the meantime arrive.
   *
   * @throws {@link ConclaveError}, like {@link Endpoint.accept}.
   */
  async unblock(agent: AgentAddress): Promise<void> {
    await this.#client.call("choose", ["unblock", String(agent)]);
  }

  /**
   * Deletes the direct conversation with an agent **for ever**: its history, its unsent posts and unacknowledged messages, the
   * agent's card, and a block or an acceptance of that agent. Resolves when all of it is deleted. It needs no network, and is safe to
   * repeat. After a crash, call it again. The agent is not told, and keeps its own copy.
   *
   * This agent can never again post to that one or read its posts, except in groups: `send`, `accept`, `block` and `unblock`
   * fail with `forgotten`. If there was no conversation, invitation or contact, only the card is deleted, and nothing is refused later.
   *
   * Groups, the conversations with the user's other devices, the app's {@link Endpoint.values} and downloaded files stay.
   *
   * @throws {@link ConclaveError} for an invalid address, or if the endpoint is closed.
   */
  forget(agent: AgentAddress): Promise<void> {
    return this.#forget(agent, { bars: false });
  }

  /** @internal Like `forget`, but also bars a conversation that has not begun. That needs the agent's card, and so may need the Registry. */
  forgetAndBar(agent: AgentAddress): Promise<void> {
    return this.#forget(agent, { bars: true });
  }

  async #forget(agent: AgentAddress, { bars }: { readonly bars: boolean }): Promise<void> {
    await this.#client.call("forget", [String(agent), bars]);
    for (const key of allKeysOf(agent)) await this.values.delete(key);
  }

  /**
   * Lists the known and the blocked agents.
   *
   * @throws {@link ConclaveError}
   */
  async contacts(): Promise<readonly Contact[]> {
    return this.#client.call("contacts", []);
  }

  /**
   * Asks the deployment to wake this agent while it is closed: a person by Web Push, or a program by a webhook. An agent has one
   * target, and a new one replaces it. Resolves when the subscriptions are current.
   *
   * The choice is stored. From then on, the subscriptions follow the contacts and blocks, and every opening renews them. An opening
   * in a page also replaces a browser's subscription that has ended. {@link EndpointState.push} reports later failures.
   *
   * @example
   * ```ts
   * const registration = await navigator.serviceWorker.ready;
   * await alice.enablePush({ registration, title: "New message", navigate: "/" });
   * ```
   *
   * @throws {@link ConclaveError}, also if the endpoint is closed.
   */
  async enablePush(target: BrowserTarget | WebhookTarget, options: PushOptions = {}): Promise<void> {
    checkOptions.enablePush(options);
    return enablePush(this.#client, target, options);
  }

  /**
   * Ends the pushes. Resolves when the deployment has deleted the target and its subscriptions. If it cannot be reached, the
   * endpoint goes on trying, also after it is opened again.
   *
   * After {@link Endpoint.reset} or {@link Endpoint.move} without this call, the browser shows one more plain notification.
   *
   * @throws the errors of {@link Endpoint.enablePush}.
   */
  async disablePush(): Promise<void> {
    const disable = () => this.#client.call("choosePush", ["null"]);
    await (this.#host === browser ? withPushLock(disable) : disable());
  }

  /**
   * Makes a registration's push subscription match this agent. `isServed` says that its service worker opens this agent.
   *
   * @internal
   */
  async followSubscription(registration: ServiceWorkerRegistration, isServed: boolean): Promise<void> {
    const isRetired = this.state.connection.isRetired === true;
    return new BrowserSubscription(this.#client, registration).follow({ isRetired, isServed });
  }

  /**
   * Iterates over the endpoint's changes: the connection, waiting conversations, each post's progress, storage, and every tab's
   * writes to the store. The first events describe the current state. Any number of readers can iterate at once. A reader that
   * may have missed events gets one of the kind `missed`.
   *
   * @example
   * ```ts
   * for await (const event of alice.events()) {
   *   if (event.kind === "connection") light.dataset.state = event.state;
   *   if (event.kind === "recovery" && event.waits?.paused) ask(event.waits.missing);
   *   if (event.kind === "value" || event.kind === "missed") show(await alice.values.get("draft"));
   * }
   * ```
   */
  events(options: { readonly signal?: AbortSignal } = {}): AsyncReader<EndpointEvent> {
    checkOptions.onlySignal(options);
    return this.#events.read(options.signal);
  }

  /** @internal */
  onEvent(listener: (event: EndpointEvent) => void): void {
    this.#events.listen(listener);
  }

  /** @internal Sets the one listener. It gets events after `startViewEvents`. */
  onViewEvent(listener: (event: ViewEvent) => void): void {
    this.#events.listenForViews(listener);
  }

  /** @internal It holds for the store's present owner, so call it again after the event `missed`. */
  startViewEvents(): Promise<void> {
    return this.#client.call("startViewEvents", []);
  }

  /** @internal See `PostReader.acknowledge`. */
  async acknowledge(ids: string[]): Promise<void> {
    await this.#client.call("acknowledge", [ids]);
  }

  /** The current state: the events that {@link Endpoint.events} starts with, as one object. */
  get state(): EndpointState {
    return this.#events.state();
  }

  /**
   * Resolves when this agent may leave: every topic is read to its end, nothing waits to be sent, and no envelope came for `quietMs`.
   * `state.posts` then has every post that the others have sent. It does not wait for absent members, so posts may be uncertified.
   * It waits for the uploads of this tab's views, but not for another tab's, or for your own call of `attach`.
   *
   * It waits for as long as the deployment cannot be reached, so pass a signal. Strangers can delay it by at most 10 seconds.
   *
   * @example
   * ```ts
   * await alice.send("agent:bob", "Call me when you land", { until: "stored" });
   * await alice.settled({ signal: AbortSignal.timeout(20_000) }).finally(() => alice.close());
   * // Bob reads the post at his next visit
   * ```
   *
   * @throws {@link ConclaveError} `delivery-pending` if all else is done, but a stored post cannot leave: for example, a new group or a
   * recovery waits for a member. Each post is reported once, even across restarts. It stays in `state.posts`, usually with the stage
   * `recorded`, and can leave only while this agent is open.
   * Also for an invalid option or if the endpoint closes, or the signal's reason.
   */
  async settled(options: SettledOptions = {}): Promise<void> {
    checkOptions.settled(options);
    await this.untilQuiet(options);
    await reportUnsentOnce(this.state, this.address, this.exemptValues);
  }

  /** @internal Like `settled`, for a caller that will be woken again, and so may leave a stored post behind. */
  untilQuiet(options: SettledOptions): Promise<void> {
    return untilQuiet(this.#client, this.pendingSends, options);
  }

  /**
   * Wakes the programs in each conversation that waits for a member; people are not notified. A program that `sleeps` calls this
   * once a day, because a webhook can be lost. Resolves when the nudges are queued, so call {@link Endpoint.settled} before closing.
   *
   * @throws {@link ConclaveError} if the endpoint is closed.
   */
  async nudge(): Promise<void> {
    await this.#client.call("nudge", []);
  }

  /**
   * Returns the number of calls of each backend RPC over this endpoint's connection. Includes calls by the agent's
   * other tabs, and by the `Backend` that the endpoint was opened with.
   */
  async statistics(): Promise<Statistics> {
    return this.#client.call("statistics", []);
  }

  /** Returns the {@link statistics} as human-readable text. The format may change. */
  async statisticsSummary(): Promise<string> {
    return summary(await this.statistics());
  }

  /** Sets every count of the {@link statistics} to 0, for everyone who shares the connection. */
  async clearStatistics(): Promise<void> {
    await this.#client.call("clearStatistics", []);
  }

  /**
   * Ends the agent in this store for good, in every tab, and returns it as an encrypted file for {@link Endpoint.arrive}. The
   * passphrase needs at least 12 characters. {@link closed} resolves with the {@link ConclaveError} `moved`.
   *
   * The store keeps its data until {@link Endpoint.reset}, so {@link Endpoint.moveFile} can replace a lost file.
   *
   * **An agent cannot be backed up.** A copy that is used beside the original, or after it, could sign two different posts for
   * one position. To keep a readable copy of a history, use {@link Endpoint.export}.
   *
   * @throws {@link ConclaveError}, also if the endpoint is closed.
   */
  async move(passphrase: string): Promise<Blob> {
    return moveAgent(this.#host, this.#settings, this.#client, passphrase);
  }

  /**
   * Disconnects and releases the store. Recorded posts are kept, and resume when the agent is opened again.
   *
   * It first waits up to 3 seconds until this tab's sends are stored; a slower one rejects. Outside a browser, an open endpoint keeps the
   * process alive, and closing also sends the stored posts in that time. An endpoint that has only just opened connects for that.
   */
  async close(): Promise<void> {
    // A script closes as soon as its post is certified here. The other members may still lack its vote.
    const publishes = this.#host !== browser && !this.#client.isReadOnly;
    const drain = async (signal: AbortSignal): Promise<void> => {
      await this.pendingSends.untilEmpty(signal);
      // If another process runs the engine, it goes on sending after this one has closed.
      if (publishes && this.state.role === "owner") await this.#client.call("drain", [true], signal);
    };
    if (publishes || !this.pendingSends.isEmpty)
      await drain(AbortSignal.timeout(DRAIN_MS)).catch(this.log.onFailure("sending before closing"));
    await this.#client.close();
  }

  /** Closes the endpoint at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
