/**
 * The view model of one chat thread: its observable state, its pagination, and actions such as `send` and `markRead`. It reads
 * through `Contents`, and writes through `Composer`. `types.ts` documents the methods. Start at `#read`.
 */
import { isUser } from "../../rules/addresses.js";
import { hashOf } from "../../rules/approvals/check.js";
import { is32Bytes } from "../../rules/content/fields.js";
import { contentText } from "../../rules/content/text.js";
import { messageWindow } from "../../rules/delivery/window.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import { type StoredThread, withRead } from "../../rules/messages/stored.js";
import { isGroup } from "../../rules/threads/address.js";
import type { Overview } from "../../rules/threads/overview.js";
import { LOADING } from "../../rules/threads/state.js";
import type { Row, ThreadAddress, ThreadInvitation, ThreadState } from "../../rules/threads/types.js";
import { waitingFor } from "../../rules/threads/waiting.js";
import type { Address, AgentAddress, Content, Invitation } from "../../rules/types.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { isError } from "../../rules/util/kinds.js";
import { optionCheck } from "../../rules/util/options.js";
import { bindMembers } from "../../rules/util/proxy.js";
import { type ExportedThread, Exporter } from "../messages/exporter.js";
import { Historian } from "../messages/historian.js";
import { grantQuota } from "../messages/quotas.js";
import { Reader } from "../messages/reader.js";
import { Repairer } from "../messages/repairer.js";
import { ThreadStore } from "../messages/thread_store.js";
import { Composer } from "./composer.js";
import { Contents, type Reading } from "./contents.js";
import { endingOf } from "./ending.js";
import { LiveValue } from "./live.js";
import type { Move } from "./message_window.js";
import type { Source } from "./source.js";
import type { Thread, ThreadExportOptions, ThreadSendOptions } from "./types.js";

/** How many messages, and posts of each conversation, are read at first and at each `loadOlder`. */
const PAGE = 50;
/** `loadOlder` reads on while it finds only posts without a row, but not for ever. */
const PAGES_AT_ONCE_MAX = 10;
const EXPORT_MS = { usual: 10_000, longest: 240_000 };

const checkExport = /* @__PURE__ */ optionCheck<ThreadExportOptions>({ within: true, signal: true });

/** @internal */
export class OpenThread implements Thread {
  readonly address: ThreadAddress;
  readonly #source: Source;
  readonly #contents: Contents;
  readonly #composer: Composer;
  readonly #live: LiveValue<ThreadState>;
  /** The first message of each waiting invitation; `undefined` while it is fetched. */
  readonly #previews = new Map<Address, string | undefined>();
  #move: Move = "stay";
  #reading: Reading | undefined;
  /** The rows that the app has taken last. */
  #shown: readonly Row[] = [];
  #cancelRefresh: (() => void) | undefined;

  constructor(source: Source, address: ThreadAddress) {
    bindMembers(this);
    this.address = address;
    this.#source = source;
    this.#contents = new Contents(source, address, PAGE);
    this.#composer = new Composer(source, address, this.#contents.name);
    const read = () => this.#read().catch((thrown: unknown) => this.#failed(thrown));
    const watch = (onChange: () => void) => {
      this.#lookAround();
      const stop = source.watch({ onChange, onClose: () => this.#cancelRefresh?.() });
      return () => {
        this.#cancelRefresh?.();
        stop();
      };
    };
    this.#live = new LiveValue(source.endpoint.log, LOADING, read, watch, () => source.untilRead());
  }

  get isWatched(): boolean {
    return this.#live.isWatched;
  }

  get(): ThreadState {
    const state = this.#live.get();
    this.#shown = state.rows;
    return state;
  }

  subscribe(listener: (state: ThreadState) => void): () => void {
    return this.#live.subscribe(() => listener(this.get()));
  }

  async load(): Promise<ThreadState> {
    await this.#live.load();
    return this.get();
  }

  async send(content: string | Content, options: ThreadSendOptions = {}): Promise<void> {
    const isInThePast = this.#reading?.page.hasNewer === true;
    await this.#composer.send(content, options, options?.shown ?? this.#shown, this.#reading);
    if (isInThePast) await this.openAt();
  }

  async markRead(shown: readonly Row[] = this.#shown): Promise<void> {
    // `onClick={markRead}` passes an event.
    const read = new Set((Array.isArray(shown) ? shown : this.#shown).map(({ hash }) => hash));
    if (this.#reading === undefined || read.size === 0) return;
    const { rows, page, stored, deliveries } = this.#reading;
    const { unread, endpoint } = this.#source;
    const messages = page.messages.map(({ message }) => message);
    const last = messages.findLast(({ hash }) => read.has(hash));
    if (stored && last)
      await endpoint.part(ThreadStore).change(stored.name, async (commit) => {
        // The thread may have been forgotten since it was shown.
        const message = await commit.find(last.hash);
        if (message !== undefined) commit.thread = withRead(commit.thread, message);
      });
    // A message's delivery has the hash of its post.
    const posts = new Map(
      messages.flatMap(({ hash, origin }) => (origin.kind === "post" ? [[hash, origin.hash]] : [])),
    );
    const postOf = ({ hash = "" }: Row): string => posts.get(hash) ?? hash;
    const unseen = new Set(rows.filter(({ hash }) => !read.has(hash)).map(postOf));
    await unread.see(rows.filter((row) => row.isUnread && row.status === "sent" && read.has(row.hash)).map(postOf));
    if (!page.hasNewer) await unread.acknowledge(deliveries.filter(({ hash }) => !unseen.has(hash)));
  }

  async loadOlder(): Promise<void> {
    let state = await this.#live.load();
    const { length } = state.rows;
    for (let page = 0; page < PAGES_AT_ONCE_MAX && state.hasOlder && state.rows.length === length; page++)
      state = await this.#load("older");
  }

  async loadNewer(): Promise<void> {
    await this.#load("newer");
  }

  async openAt(key?: string): Promise<void> {
    const stored = is32Bytes(key) ? await this.#stored() : undefined;
    const message = stored && key && (await this.#source.endpoint.part(ThreadStore).find(stored.id, key));
    const absent = () => new ConclaveError("not-found", "this device has no such row in the thread");
    if (is32Bytes(key) && !message) throw absent();
    let state = await this.#load(message ? { at: message.index } : "newest");
    const isShown = () => key === undefined || state.rows.some((row) => row.key === key);
    while (!isShown() && !is32Bytes(key) && state.hasOlder && !state.error) state = await this.#load("older");
    if (!isShown()) throw state.error ?? absent();
  }

  async *scan(): AsyncGenerator<Row, undefined> {
    const [contents, passed] = [new Contents(this.#source, this.address, 10 * PAGE), new Set<string>()];
    await this.#source.untilRead();
    for (let move: Move = "stay"; ; move = "older") {
      const [{ rows, hasOlder }] = await this.#readInto(contents, move);
      yield* rows.filter(({ kind, key }) => kind === "post" && !passed.has(key)).reverse();
      for (const { key } of rows) passed.add(key);
      if (!hasOlder) return;
    }
  }

  async shareHistory(device: AgentAddress): Promise<void> {
    await this.#source.endpoint.part(Historian).answer((await this.#stored())?.id ?? "", device, true);
  }

  async declineHistory(device: AgentAddress): Promise<void> {
    await this.#source.endpoint.part(Historian).answer((await this.#stored())?.id ?? "", device, false);
  }

  async export(options: ThreadExportOptions = {}): Promise<ExportedThread> {
    checkExport(options);
    const { within = EXPORT_MS.usual, signal } = options;
    if (!(within >= 0 && within <= EXPORT_MS.longest))
      throw invalidOptions(`\`within\` is not from 0 to ${EXPORT_MS.longest} milliseconds`);
    if (this.#contents.name === undefined)
      throw new ConclaveError("invalid-address", "export a plain conversation with `Endpoint.export`");
    await this.#source.untilRead();
    const stored = await this.#stored();
    if (!stored?.graph.count) throw new ConclaveError("not-found", "this device has no signed message of the thread");
    return new Exporter(this.#source.endpoint, stored, signal).run(within);
  }

  async discard(row: Row): Promise<void> {
    await this.#composer.discard(row);
  }

  async accept(): Promise<void> {
    const [{ endpoint }, { address }] = [this.#source, this];
    const [{ overview }, stored] = [await this.#source.snapshot(), await this.#stored()];
    const asked = overview.carriersOf(address).flatMap((one) => (one.invitation ? [one.address] : []));
    const stopped = [...asked, ...overview.fullIn(address)];
    // Accepting one member's invitation must not end the block of another.
    const waiting = stopped.length > 0 ? stopped : overview.blockedIn(address, stored);
    // Accepting one device of a user accepts them all.
    const other = waiting.length > 0 ? undefined : (stored?.invitedBy ?? (await this.#otherSide(overview)));
    for (const one of new Set(other ? [other] : waiting)) await endpoint.accept(one);
    for (const member of overview.fullMembers(address)) await grantQuota(endpoint, member);
    this.#lookAround();
  }

  acceptDevice(device: AgentAddress): Promise<void> {
    return this.#source.people.accept(device);
  }

  async block(): Promise<void> {
    const { overview } = await this.#source.snapshot();
    const other = await this.#otherSide(overview);
    const agent = other && !isGroup(other) ? other : overview.invitationOf(this.address, await this.#stored())?.from;
    if (agent === undefined)
      throw new ConclaveError("invalid-address", "block one of several members with `Endpoint.block`");
    await this.#source.endpoint.block(agent);
  }

  /** The thread's conversation, or one device of its only other member. */
  async #otherSide(overview: Overview): Promise<Address | undefined> {
    const [other, ...more] = isGroup(this.address) ? [this.address] : overview.membersOf(this.address);
    if (other === undefined || more.length > 0) return undefined;
    if (!isUser(other)) return other;
    const device =
      overview.conversationsOf(other)[0]?.address ?? (await this.#source.people.devicesOf(other))?.[0]?.agent;
    if (device === undefined) throw new ConclaveError("invalid-address", "this user has never opened the app");
    return device;
  }

  /** The reader should learn of a new device without having to write first, and a new device should get what it lacks. */
  #lookAround(): void {
    const [{ endpoint, people }, { name }] = [this.#source, this.#contents];
    for (const user of name?.members.filter(isUser) ?? []) people.lookUp(user);
    if (name !== undefined) endpoint.part(Repairer).askSoon(name);
  }

  async #stored(): Promise<StoredThread | undefined> {
    const { name } = this.#contents;
    return name && this.#source.endpoint.part(ThreadStore).get(await hashOf(name));
  }

  #load(move: Move): Promise<ThreadState> {
    // Scrolling does not cancel a jump that waits for its read.
    if (this.#move === "stay" || (move !== "older" && move !== "newer")) this.#move = move;
    return this.#live.load();
  }

  async #readInto(contents: Contents, move: Move): Promise<[Reading, Overview]> {
    const snapshot = await this.#source.snapshot();
    const cursorOf = (conversation: Address) => this.#source.endpoint.part(Reader).cursorOf(conversation);
    return [await contents.read(snapshot, await this.#stored(), cursorOf, move), snapshot.overview];
  }

  async #read(): Promise<ThreadState> {
    const [{ address }, { endpoint, people }] = [this, this.#source];
    const isFirst = this.#reading === undefined;
    const move = this.#move;
    this.#move = "stay";
    const [reading, overview] = await this.#readInto(this.#contents, move);
    this.#reading = reading;
    const { stored, rows, page, hasOlder, unread, devices } = reading;
    const waiting = waitingFor(address, reading, overview, endpoint.now());
    this.#cancelRefresh?.();
    if (waiting.changesInMs < Infinity && this.isWatched && !this.#source.isClosed)
      this.#cancelRefresh = endpoint.clock.startTimer(() => this.#live.refresh(), waiting.changesInMs);
    // A member that does not answer may be retired, or have a new device. The first read asks about every member.
    const members = overview.membersOf(address).map((member) => (isUser(member) ? member : overview.partyOf(member)));
    for (const party of isFirst ? members : waiting.members) if (isUser(party)) people.lookUp(party);
    if (isFirst && !this.isWatched) this.#lookAround();
    const ending = await endingOf(endpoint, address);
    const invitation = overview.invitationOf(address, stored);
    // It may have been accepted in another thread, or in another tab.
    if (this.#live.get().invitation && !invitation) this.#lookAround();
    const inUse = devices.filter(({ state }) => state !== "retired");
    const window = messageWindow(endpoint.limits.unfinishedPosts);
    const isLeftOut = (agent: AgentAddress) =>
      overview.carriersOf(address).some((one) => one.address === agent && one.unfinished >= window);
    return {
      ...LOADING,
      isLoading: false,
      rows,
      hasOlder,
      hasNewer: page.hasNewer,
      unread,
      waitingFor: ending.isEnded ? [] : waiting.members,
      leftOut: inUse.map(({ agent }) => agent).filter(isLeftOut),
      heldDevices: inUse.flatMap(({ agent, isAccepted }) => (isAccepted ? [] : [agent])),
      hasGaps: (stored?.graph.missing ?? 0) > 0,
      ...(stored && (await endpoint.part(Historian).stateOf(stored.id))),
      invitation: invitation && this.#shownInvitation(invitation, overview),
      isFull: overview.isFull(address),
      isBlocked: overview.blockedIn(address, stored).length > 0,
      ...ending,
    };
  }

  #failed(thrown: unknown): ThreadState {
    const state = this.#live.get();
    if (this.#source.isClosed && !state.isLoading) return state;
    return { ...state, isLoading: false, error: isError(thrown) ? thrown : new Error(describeError(thrown)) };
  }

  #shownInvitation(invitation: Invitation, overview: Overview): ThreadInvitation {
    const { address, from, isWaiting } = invitation;
    if (isWaiting && !this.#previews.has(address)) {
      this.#previews.set(address, undefined);
      const show = (content: Content | null): void => {
        // Without one, the next read asks again.
        if (content === null) return void this.#previews.delete(address);
        this.#previews.set(address, contentText(content));
        this.#source.changed();
      };
      invitation.preview().then(show, (error: unknown) => {
        this.#source.endpoint.log.failed("previewing an invitation", error, { conversation: address });
        show(null);
      });
    }
    return { from: overview.partyOf(from), isWaiting, preview: isWaiting ? this.#previews.get(address) : undefined };
  }
}
