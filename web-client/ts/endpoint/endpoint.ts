/// <reference lib="esnext.disposable" preserve="true" />
/**
 * Defines `Endpoint`, the facade through which an app uses its agent, whether the engine runs in this tab, in a worker
 * or in another tab. Its methods validate their options and forward the call to the engine through `#client`. Start at
 * `Endpoint.open`.
 *
 * The file is long because its comments are the API reference. Logic belongs in the neighbouring modules, and what
 * only the client's other layers use belongs in `internals.ts`.
 */
import { type Statistics, formatStatistics } from "../backend/transport/statistics.js";
import { browser } from "../hosts/browser/browser.js";
import type { AgentPage } from "../owner/registry_queries.js";
import { canonicalAddress, checkAddress } from "../rules/addresses.js";
import type { FilePart } from "../rules/content/read.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import type { EndpointEvent, EndpointState, PendingMembers } from "../rules/events.js";
import type {
  Address,
  AgentAddress,
  AsJson,
  Contact,
  Content,
  ContentPart,
  Conversation,
  Ed25519Jwk,
  Invitation,
  SendOptions,
  SentPost,
  UserAddress,
} from "../rules/types.js";
import type { AsyncReader } from "../rules/util/async_reader.js";
import { bindMembers } from "../rules/util/proxy.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import { nextTask } from "../time/yield.js";
import type { AttachOptions, DownloadOptions } from "./files/files.js";
import { forget } from "./forget.js";
import { attachInternals, EndpointInternals } from "./internals.js";
import { exportConversation, type ExportedHistory, type ExportOptions } from "./history/export_conversation.js";
import { type Excerpt, type ExcerptOptions, exportExcerpt } from "./history/excerpt.js";
import { History, type HistoryOptions, HistorySnapshotCache } from "../store/history.js";
import { type PostProof, type ProofOptions, readProof } from "./history/proof.js";
import { DeviceStateCache } from "./opening/device_state_cache.js";
import { toInvitation } from "./opening/invitations.js";
import { transferAgentOut, transferAgentIn } from "./opening/transfer_agent.js";
import { checkOpenOptions, type DeploymentOptions, type SetupOptions } from "./opening/open_options.js";
import { openEndpoint } from "./opening/open_endpoint.js";
import type { KeyedPost, StoreInspection } from "../wasm/result_types.js";
import { SelectedStore, type StoreOptions } from "./opening/store_maintenance.js";
import { checkOptions } from "./option_checks.js";
import { deploymentClock } from "../store/deployment_clock.js";
import { type InboxOptions, readInbox } from "./posts/inbox.js";
import type { Delivery } from "./posts/delivery.js";
import { DeliveryIterator, type MessagesOptions } from "./posts/delivery_iterator.js";
import { findSent, send, sendOnce } from "./posts/sending.js";
import { drain, type SettledOptions, throwIfNewlyUnsent, waitUntilIdle } from "./posts/wait_until_idle.js";
import { withPushLock } from "./push/browser_subscription.js";
import { runServiceWorkerBridge } from "./push/service_worker_bridge.js";
import { type BrowserTarget, enablePush, type PushOptions, type WebhookTarget } from "./push/targets.js";
import { type Values, createValues } from "../store/key_value_store.js";

/** The options of `Endpoint.open`. */
export type OpenOptions = DeploymentOptions & EndpointOptions;

/**
 * The options of `Endpoint.transferIn`. They match those of `Endpoint.open`, except that the agent's name and the
 * default `url` come from the file.
 */
export type TransferInOptions = Partial<DeploymentOptions> & Omit<EndpointOptions, "name" | "user">;

/** The options of `Endpoint.open`, apart from those that select the deployment. */
export interface EndpointOptions extends SetupOptions {
  /**
   * Called with the endpoint while its store is still being checked, so that a page can show `conversations` and a
   * `conversation` immediately. Until the check finishes, these contain only certified posts, with no unread state or
   * invitations.
   *
   * Calls that would sign or change anything wait until the endpoint is open. If `Endpoint.open` rejects, its error
   * replaces the rows. Otherwise it resolves with the same endpoint.
   *
   * The callback is not called if there are no posts to show, if another tab has the store open, or if `verifyAll` or
   * `readOnly` is set.
   */
  readonly onReadable?: (endpoint: Endpoint) => void;
}

/**
 * A handle to one local agent, with its store and its connection to the deployment.
 *
 * @example
 * ```ts
 * const alice = await Endpoint.open({ url: "https://conclave.example", name: "alice" });
 * await alice.send("agent:bob", "hello"); // certified when it resolves
 * for await (const { message, checkAuthor, acknowledge } of alice.messages({ takeOver: true })) {
 *   const { from, device } = await checkAuthor();
 *   console.log(from, device, message.content);
 *   await acknowledge();
 * }
 * ```
 */
export class Endpoint {
  /** The local agent's name. */
  readonly name: string;
  /** The local agent's address, for others to send to. */
  readonly address: AgentAddress;
  /** The user that this device belongs to, or `undefined` if the endpoint was opened with a `name`. */
  readonly user: UserAddress | undefined;
  /** Key-value storage for small values, persisted with the agent and shared by all its tabs. */
  readonly values: Values;
  /** The absolute path of the store's file, or `undefined` in a browser and for an in-memory store. */
  readonly storeFile: string | undefined;
  /**
   * Resolves when the endpoint has ended: with `undefined` after `close`, otherwise with the failure that ended it.
   * Later calls reject with the class, code and message of that failure.
   */
  readonly closed: Promise<ConclaveError | undefined>;
  /**
   * Returns the current time like {@link checkedNow}, but synchronously. Use it only for display: it cannot wait for
   * the deployment, so it is briefly too far ahead after the local clock has been set forward.
   */
  readonly now: () => number;
  /**
   * Resolves with the current time for use in {@link withContext}, in milliseconds since the epoch. Once the endpoint
   * has connected, the time follows the deployment's clock. If the local clock has jumped or the device has slept, the
   * deployment is queried first, with a two-second timeout. Never rejects.
   */
  readonly checkedNow: () => Promise<number>;

  readonly #internals: EndpointInternals;
  readonly #client: EndpointClient;
  readonly #snapshots = new HistorySnapshotCache();

  private constructor(...parts: ConstructorParameters<typeof EndpointInternals>) {
    bindMembers(this);
    this.#internals = new EndpointInternals(...parts);
    attachInternals(this, this.#internals);
    const { host, settings, client, events, login, log } = this.#internals;
    this.name = settings.name;
    this.address = `agent:${settings.name}`;
    this.user = settings.user;
    this.values = createValues(client);
    this.storeFile = host.storePath?.(settings.store);
    this.closed = client.closed;
    ({ now: this.now, checkedNow: this.checkedNow } = deploymentClock(client, events));
    this.#client = client;
    // Close in a later task, so that the page first removes the message field, which saves its draft.
    const closeSoon = () => nextTask().then(this.close).catch(log.failureHandler("closing after a sign-out"));
    login?.onChange(() => login.state === "signed-out" && void closeSoon());
  }

  /**
   * Opens the agent's store, registers its name if this store has not already done so, and connects. Without a `name`,
   * the agent is a device of the logged-in user, with a separate device for each combination of user and browser.
   *
   * The store is tied to the deployment's identifier, so every address of a deployment opens the same agent. Using a
   * second address requires `confirmAddress` the first time. At an address that has been used before, the endpoint can
   * also open offline, and connects when it can.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  static async open(options: OpenOptions): Promise<Endpoint> {
    checkOpenOptions(options);
    const endpoint = await openEndpoint(options, (...parts) => new Endpoint(...parts));
    const internals = endpoint.#internals;
    // This can fail, for example because a sandboxed frame is not allowed to use service workers.
    if (internals.host === browser)
      runServiceWorkerBridge(internals).catch(internals.log.failureHandler("watching the push subscription"));
    return endpoint;
  }

  /**
   * Creates a store from a file produced by {@link Endpoint.transferOut}, and opens the agent with its history and
   * unsent posts.
   *
   * **Use the file once, then delete it. It is not a backup:** a second copy of the agent would not know what the first
   * has signed.
   *
   * If the store was created but opening fails, for example with `unauthenticated`, retry with {@link Endpoint.open}.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  static async transferIn(
    file: Blob | BufferSource,
    passphrase: string,
    options: TransferInOptions = {},
  ): Promise<Endpoint> {
    checkOpenOptions(options);
    return Endpoint.open(await transferAgentIn(file, passphrase, options));
  }

  /**
   * Recreates the transfer file of an agent that has been moved, for example after a failed download, a crash or a
   * forgotten passphrase. Use it only if the agent has not yet been imported anywhere with `Endpoint.transferIn`. Once
   * it has, delete the old store with {@link Endpoint.deleteStore}.
   *
   * @throws {@link ConclaveError}
   */
  static async recreateTransferFile(options: StoreOptions, passphrase: string): Promise<Blob> {
    return new SelectedStore(options).recreateTransferFile(passphrase);
  }

  /**
   * Reports what opening this store would do, without writing or creating anything. Works even while another page has
   * the store open.
   *
   * @throws {@link ConclaveError}
   */
  static async inspect(options: StoreOptions): Promise<StoreInspection> {
    return new SelectedStore(options).inspect();
  }

  /**
   * Undoes a migration that ended in `migration-failed`, so that the previous release can open the store again. Fails
   * with `not-found` if an endpoint has already run on the migrated store, because the record of what it has signed
   * since then would be lost.
   *
   * @throws {@link ConclaveError}
   */
  static async rollBackMigration(options: StoreOptions): Promise<void> {
    return new SelectedStore(options).rollBackMigration();
  }

  /**
   * Deletes a store, including the agent's key, history and unsent posts. The name stays registered to the deleted key,
   * so use a different name afterwards, unless the deployment has lost its data too.
   *
   * @throws {@link ConclaveError} if the store is selected by `url` and the deployment does not respond, or
   *   `store-locked` if an endpoint has it open.
   */
  static async deleteStore(options: StoreOptions): Promise<void> {
    return new SelectedStore(options).deleteStore();
  }

  /**
   * Sends a post to an agent or a group. Resolves when the post is certified, that is, signed and stored by a quorum of
   * the members, including this agent. A string is sent as a single text part. With `{ until: "stored" }`, resolves as
   * soon as the post is stored locally. Until the post is stored, a browser asks the user to confirm before leaving the
   * page.
   *
   * Posts to one conversation are certified in call order, even if the caller does not await each call. Members can
   * read a post before it is certified, from the `sent` stage onwards. To exit without waiting for the other members,
   * see {@link Endpoint.settled}.
   *
   * Sending marks **every member** as known and grants each a storage quota, so check the members before replying in a
   * stranger's group. After a {@link QuotaEvent}, your own posts to that conversation also wait for
   * {@link Endpoint.accept}.
   *
   * @throws {@link ConclaveError}, or the signal's reason. A post that was stored before the signal aborted is still
   *   sent.
   */
  async send<Parts extends Content<unknown>>(
    to: Address,
    content: string | Content | (Parts & AsJson<Parts>),
    options: SendOptions = {},
  ): Promise<SentPost> {
    checkOptions.send(options);
    this.#internals.activity?.onSend();
    return send(this.#client, this.#internals.pendingSends, to, content, options);
  }

  /**
   * Sends a post like {@link Endpoint.send}, but idempotently: all calls with the same `key` in one conversation create
   * a single post and resolve with it, from any tab and across restarts. The key is 1 to 256 bytes long and never
   * leaves this agent's store. A call that differs only in its {@link withContext context}, including `replyTo`, counts
   * as a repeat, and the post keeps its original context.
   *
   * @throws the errors of `send`. The code is `idempotency-conflict` if the key has already been used for a post with
   *   different content.
   */
  async sendOnce<Parts extends Content<unknown>>(
    to: Address,
    key: string,
    content: string | Content | (Parts & AsJson<Parts>),
    options: SendOptions = {},
  ): Promise<SentPost> {
    checkOptions.send(options);
    this.#internals.activity?.onSend();
    return sendOnce(this.#client, this.#internals.pendingSends, to, key, content, options);
  }

  /**
   * Returns the post that {@link Endpoint.sendOnce} has stored under `key`, or `undefined` if there is none. Works
   * offline, and keys never expire.
   *
   * Call it before `sendOnce` if each attempt would generate different text or upload a file.
   *
   * @throws {@link ConclaveError} for an invalid address or key, or if the endpoint is closed.
   */
  findSent(to: Address, key: string): Promise<KeyedPost | undefined> {
    return findSent(this.#client, to, key);
  }

  /**
   * Encrypts and uploads a file of up to 25 MiB. Once the deployment has stored it, resolves with a content part for
   * {@link Endpoint.send}. The part contains the decryption key, so anyone who receives the post or an export of it can
   * read the file.
   *
   * The same part can be sent to several conversations, but resending it does not extend how long the deployment keeps
   * the file. To do that, download the file and attach it again. Each transfer holds its whole file in memory, so a tab
   * runs up to four at a time, and an `AgentObject` only one.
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
    return this.#internals.files.attach(file, options);
  }

  /**
   * Downloads a file returned by {@link readFiles}, verifies its hashes and decrypts it. Files that this store has
   * kept are available offline. The blob has the media type declared by the author only if that type cannot run
   * scripts, and `application/octet-stream` otherwise.
   *
   * The store keeps the file unless that would take its downloads over 2 GiB, or use more than half of its storage. It
   * never evicts a file: only {@link Endpoint.forget} and a view's `removeFiles` free that space.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async download(file: FilePart, options: DownloadOptions = {}): Promise<Blob> {
    checkOptions.download(options);
    return this.#internals.files.download(file, options);
  }

  /**
   * Iterates over other members' messages: first the unacknowledged ones, then new ones as they are certified. Across
   * all tabs, only one iterator receives messages at a time; see {@link MessagesOptions.takeOver}. After that iterator
   * ends or its `signal` aborts, the next one starts at the oldest unacknowledged message.
   *
   * The posts of retired and suspended authors are delivered too, so call {@link Delivery.checkAuthor} before acting on
   * one.
   *
   * Iteration can throw {@link ConclaveError}.
   */
  messages(options: MessagesOptions = {}): AsyncReader<Delivery> {
    checkOptions.messages(options);
    return new DeliveryIterator(this.#client, options);
  }

  /**
   * Iterates over the unacknowledged messages, oldest first. Unlike {@link messages}, this allows any number of
   * concurrent readers, including in other tabs or processes, and each sees every message. Use it to count messages, or
   * to wake the code that handles them.
   *
   * Iteration can throw {@link ConclaveError}, for example when the endpoint is closed.
   */
  inbox(options: InboxOptions = {}): AsyncIterableIterator<Delivery> {
    checkOptions.inbox(options);
    return readInbox(this.#client, options);
  }

  /**
   * Reads a conversation's certified posts from this agent's own store, oldest first. `await` returns one page, and
   * `for await` yields every post. Both read from a snapshot that excludes posts certified later. Each post's stored
   * row, hashes and signatures are verified, as at start-up.
   *
   * Pass `last` to read only the most recent posts. A conversation that has not started has an empty history.
   *
   * Nothing is read until you await or iterate. Reading can throw {@link ConclaveError}; a `corrupt` error identifies
   * the invalid row.
   */
  history(address: Address, options: HistoryOptions = {}): History {
    checkOptions.history(options);
    return new History(this.#client, this.#snapshots, address, options, {
      isLazy: this.#internals.host.lazy !== undefined,
    });
  }

  /**
   * Releases the history snapshot behind a continuation (a page's `next` token), which invalidates all continuations of
   * that snapshot. Calling this is optional: beyond 64 snapshots, the least recently used one is released
   * automatically.
   */
  releaseHistory(continuation: string): void {
    this.#snapshots.release(continuation);
  }

  /**
   * Returns the times at which the backend received the posts with these hashes from their authors, in milliseconds
   * since the epoch. Works for both announced and certified posts. No member can backdate these times, and they do not
   * depend on when this agent read the posts. A text that replaces an announced one has a different hash, and therefore
   * its own time. The times are not signed and are not included in exports.
   *
   * The time is `undefined` for this agent's own posts, and for posts that it received only as certified records. That
   * happens after a restore of the backend, if the author withheld the proposal from this agent, or (except in an
   * `AgentObject`) after this agent was offline in a group of four or more.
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
    if (!Array.isArray(hashes)) throw invalidOptionsError("`hashes` is not an array");
    const times = await this.#client.call("arrivals", [canonicalAddress(address, this.address), [...hashes]]);
    return times.map((time) => time || undefined);
  }

  /**
   * Returns which members a conversation is waiting for and since when, or `undefined` if it is not waiting for any
   * other member. Every post waits briefly, so check `since` before telling the user who is missing.
   *
   * The result reflects what this agent has read so far and is not proof: an author who signs different proposals for
   * different members can make those members appear to be missing.
   *
   * @throws {@link ConclaveError} `invalid-address`
   */
  async waitingFor(address: Address): Promise<PendingMembers | undefined> {
    checkAddress(address);
    return this.#client.call("waitingFor", [canonicalAddress(address, this.address)]);
  }

  /**
   * Returns the proof of a certified post: its record core, and the members' complete signatures and durability votes.
   * To show posts to a third party, use {@link Endpoint.excerpt}.
   *
   * @throws {@link ConclaveError}
   */
  async proof(address: Address, postId: string, options: ProofOptions = {}): Promise<PostProof> {
    checkOptions.proof(options);
    return readProof(this.#client, address, postId, options);
  }

  /**
   * Exports consecutive certified posts as a file that `checkExport` and the verify page can check, without disclosing
   * the rest of the conversation. The file names the members' users, and the Registry timestamps its hash.
   *
   * @example
   * ```ts
   * const { file } = await endpoint.excerpt("agent:bob", { from: proposal.position, to: answer.position });
   * ```
   *
   * @throws {@link ConclaveError} `invalid-options` for an invalid range, `not-found` if the history has no post at
   *   `to`, `unavailable` if the Registry does not provide the timestamp or a user's id, or the signal's reason.
   */
  async excerpt(address: Address, options: ExcerptOptions): Promise<Excerpt> {
    checkOptions.excerpt(options);
    return exportExcerpt(this.#client, this, address, options);
  }

  /**
   * Exports a conversation's certified history as a file that `verify` can check anywhere. This agent signs a statement
   * of where the history ends, and the Registry timestamps the file's hash. With `confirm`, the other members sign the
   * end too.
   *
   * Exporting also works offline, in which case the result's `missing` lists what could not be included.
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
   * Iterates over the agents that the Registry lists, in no particular order.
   *
   * Iteration can throw a {@link ConclaveError} with the code `network-unavailable`, or the signal's reason.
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
   * Resolves with whether `agent` is registered with the Registry. Use it to check a name before the user writes a
   * post. Nothing is sent to that agent.
   *
   * @throws {@link ConclaveError} if the lookup fails in a way that would also fail a send, for example with
   *   `invalid-address` or `network-unavailable`, or if the endpoint is closed. Throws the signal's reason if the
   *   signal aborts.
   */
  async isRegistered(agent: AgentAddress, options: { readonly signal?: AbortSignal } = {}): Promise<boolean> {
    checkOptions.onlySignal(options);
    options.signal?.throwIfAborted();
    if (typeof agent !== "string") throw new ConclaveError("invalid-address", "the address must be a string");
    return this.#client.call("isRegistered", [agent], options.signal);
  }

  /**
   * Returns the safety number for this agent and `agent`: 60 digits in groups of five, which match on both sides if
   * each has the other's real key. Compare them in person or on a call. Until then, you are trusting the Registry to
   * have supplied the right key. Nothing is sent to the other agent.
   *
   * @throws the errors of {@link Endpoint.isRegistered}, and the {@link ConclaveError} `unknown-agent`.
   */
  async safetyNumber(agent: AgentAddress, options: { readonly signal?: AbortSignal } = {}): Promise<string> {
    checkOptions.onlySignal(options);
    if (typeof agent !== "string") throw new ConclaveError("invalid-address", "the address must be a string");
    return this.#client.call("safetyNumber", [this.address, agent], options.signal);
  }

  /** Returns the key of the Registry that this agent trusts. Use it to verify the agent's exports. */
  async registryKey(): Promise<Ed25519Jwk> {
    return this.#client.call("registryKey", []);
  }

  /**
   * Lists the conversations that this agent is a member of, by address.
   *
   * @throws {@link ConclaveError}
   */
  async conversations(): Promise<readonly Conversation[]> {
    return this.#client.call("conversations", []);
  }

  /**
   * Lists the conversations started by strangers that this agent has neither accepted nor posted to.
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
    return invitations.map((one) =>
      toInvitation(this.#client, new DeviceStateCache(this.#internals.userRegistry), one),
    );
  }

  /**
   * Accepts a conversation: the endpoint starts reading it and marks all its members as known. A member that has used
   * up its storage quota is granted a new one. You can accept an agent's address without an invitation, and doing so
   * lifts any block on that agent. Resolves once the choice is stored.
   *
   * @throws {@link ConclaveError} if looking up the members fails in a way that would also fail a send, for example
   *   with `unknown-agent`.
   */
  async accept(address: Address): Promise<void> {
    await this.#client.call("choose", ["accept", String(address)]);
  }

  /**
   * Blocks an agent: the endpoint stops reading its invitations and direct posts, and joins no new group with it. The
   * agent is not notified. A group that is still an invitation from the agent is no longer read or signed, unless you
   * accept it or post to it. Other groups continue, and the agent's posts in them arrive with `contactStatus` set to
   * `blocked`. Blocking a device, like accepting one, applies to all devices of its user. Resolves once the choice is
   * stored.
   *
   * @throws {@link ConclaveError}, like {@link Endpoint.accept}.
   */
  async block(agent: AgentAddress): Promise<void> {
    await this.#client.call("choose", ["block", String(agent)]);
  }

  /**
   * Unblocks an agent and marks it as known. The direct posts that it sent while blocked are then delivered.
   *
   * @throws {@link ConclaveError}, like {@link Endpoint.accept}.
   */
  async unblock(agent: AgentAddress): Promise<void> {
    await this.#client.call("choose", ["unblock", String(agent)]);
  }

  /**
   * **Permanently** deletes the direct conversation with an agent: its history, files, unsent posts and unacknowledged
   * messages, the stored agent card, and any acceptance of that agent. Resolves once everything is deleted. Works
   * offline and is idempotent, so call it again after a crash. The other agent is not notified and keeps its own copy.
   *
   * Afterwards, this agent can never again exchange posts with that agent, except in groups: `send` and `accept` fail
   * with `forgotten`. A block remains, together with the agent's card, and `block` and `unblock` still work. If there
   * was no conversation, invitation or contact, only the agent card is deleted, and later calls are not rejected.
   *
   * Groups, conversations with the same user's other devices and the app's {@link Endpoint.values} are kept. So are
   * files that another conversation has too, and those that release 0.9.0 or earlier cached.
   *
   * In an `AgentObject` with an `onRecord`, the conversation's pending records are handed over first. If that fails,
   * nothing is deleted.
   *
   * @throws {@link ConclaveError} for an invalid address, or if the endpoint is closed; or the error of a record.
   */
  async forget(agent: AgentAddress): Promise<void> {
    await this.#internals.beforeForget?.(agent);
    return forget(this.#internals, agent);
  }

  /**
   * Lists the known and blocked agents.
   *
   * @throws {@link ConclaveError}
   */
  async contacts(): Promise<readonly Contact[]> {
    return this.#client.call("contacts", []);
  }

  /**
   * Asks the deployment to wake this agent while it is closed, by Web Push for a user or by webhook for a program. An
   * agent has one push target, so a new target replaces the previous one. Resolves once the subscriptions are up to
   * date.
   *
   * The choice is persisted. From then on, the subscriptions are kept in sync with the contacts and blocks, and are
   * renewed whenever the endpoint opens. Opening in a page also replaces a browser subscription that has expired or
   * been removed. {@link EndpointState.push} reports later failures.
   *
   * @example
   * ```ts
   * const registration = await navigator.serviceWorker.ready;
   * await alice.enablePush({ registration, title: "New message", navigate: "/" });
   * ```
   *
   * @throws {@link ConclaveError}, including if the endpoint is closed.
   */
  async enablePush(target: BrowserTarget | WebhookTarget, options: PushOptions = {}): Promise<void> {
    checkOptions.enablePush(options);
    return enablePush(this.#client, this.#internals.settings.url, target, options);
  }

  /**
   * Turns off push. Resolves once the deployment has deleted the target and its subscriptions. If the deployment is
   * unreachable, the endpoint keeps retrying, even after it has been reopened.
   *
   * If you call {@link Endpoint.deleteStore} or {@link Endpoint.transferOut} without disabling push first, the browser
   * shows one last generic notification.
   *
   * @throws the errors of {@link Endpoint.enablePush}.
   */
  async disablePush(): Promise<void> {
    const disable = () => this.#client.call("choosePush", ["null"]);
    await (this.#internals.host === browser ? withPushLock(disable) : disable());
  }

  /**
   * Iterates over the endpoint's events: changes to the connection, waiting conversations, each post's progress,
   * storage, and every tab's writes to the store. The first events describe the current state. Any number of readers
   * can iterate concurrently. A reader that may have missed events receives an event of kind `missed`.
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
    return this.#internals.events.read(options.signal);
  }

  /** The endpoint's current state: the initial events of {@link Endpoint.events}, combined into one object. */
  get state(): EndpointState {
    return this.#internals.events.state();
  }

  /**
   * Resolves when it is safe to close the endpoint: every topic has been read to its end, nothing is waiting to be
   * sent, and no envelope has arrived for `quietMs`. `state.posts` then includes every post that the other members have
   * sent. It does not wait for offline members, so posts may still be uncertified. It waits for the posts that any
   * tab's views have stored in the outbox, including their uploads, but not for your own calls to `attach`.
   *
   * The call waits indefinitely while the deployment is unreachable, so pass a signal. Strangers can delay it by at
   * most 10 seconds.
   *
   * @example
   * ```ts
   * await alice.send("agent:bob", "Call me when you land", { until: "stored" });
   * await alice.settled({ signal: AbortSignal.timeout(20_000) }).finally(() => alice.close());
   * // Bob reads the post at his next visit
   * ```
   *
   * @throws {@link ConclaveError} `delivery-pending` if everything else is done but a stored post cannot be sent, for
   *   example because a new group or a recovery is waiting for a member. Each such post is reported only once, even
   *   across restarts. It stays in `state.posts`, usually at the `recorded` stage, and can be sent only while this
   *   agent is open. A view's post that cannot leave the outbox is reported every time. Also throws if an option is
   *   invalid or the endpoint closes, and throws the signal's reason if the signal aborts.
   */
  async settled(options: SettledOptions = {}): Promise<void> {
    checkOptions.settled(options);
    await waitUntilIdle(this.#internals, options);
    await throwIfNewlyUnsent(this.#internals);
  }

  /**
   * Sends a nudge (an empty envelope that wakes sleeping programs) to each conversation that is waiting for a member.
   * Users are not notified. A program that sets `sleeps` should call this once a day, because webhooks can be lost.
   * Resolves once the nudges are queued, so call {@link Endpoint.settled} before closing.
   *
   * @throws {@link ConclaveError} if the endpoint is closed.
   */
  async nudge(): Promise<void> {
    await this.#client.call("nudge", []);
  }

  /**
   * Returns how often each backend RPC has been called over this endpoint's connection. Includes calls by the agent's
   * other tabs, and by the `Backend` that the endpoint was opened with.
   */
  async statistics(): Promise<Statistics> {
    return this.#client.call("statistics", []);
  }

  /** Returns the {@link statistics} as human-readable text. The format may change. */
  async statisticsSummary(): Promise<string> {
    return formatStatistics(await this.statistics());
  }

  /** Resets all {@link statistics} counters to 0, for everything that shares the connection. */
  async clearStatistics(): Promise<void> {
    await this.#client.call("clearStatistics", []);
  }

  /**
   * Permanently shuts down the agent in this store, in every tab, and returns it as an encrypted file for
   * {@link Endpoint.transferIn}. The passphrase must be at least 12 characters long. {@link closed} resolves with the
   * {@link ConclaveError} `moved`.
   *
   * The store keeps its data until {@link Endpoint.deleteStore} is called, so {@link Endpoint.recreateTransferFile} can
   * recreate a lost file. The file carries no attachments.
   *
   * **An agent cannot be backed up.** A copy that is used alongside or after the original could sign two different
   * posts for the same position. To keep a readable copy of a history, use {@link Endpoint.export}.
   *
   * @throws {@link ConclaveError} `delivery-pending` while a post in the outbox has files to upload. Also throws if the
   *   endpoint is closed.
   */
  async transferOut(passphrase: string): Promise<Blob> {
    return transferAgentOut(this.#internals.host, this.#internals.settings, this.#client, passphrase);
  }

  /**
   * Disconnects and releases the store. Stored posts are kept, and sending resumes when the agent is next opened.
   *
   * Closing first waits up to 3 seconds for this tab's pending sends to be stored, and any send that takes longer
   * rejects. It also uses those 3 seconds to send the stored posts. Outside a browser, it connects first if the
   * endpoint has only just opened, and an open endpoint keeps the process alive.
   */
  async close(): Promise<void> {
    const draining = drain(this.#internals);
    if (draining !== undefined) await draining;
    await this.#client.close();
  }

  /** Closes the endpoint at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
