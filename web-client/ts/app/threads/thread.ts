/**
 * The view model of one chat thread: its observable state, its pagination, and actions such as `send` and `markRead`. It reads
 * through the shared `Source`. `types.ts` documents the methods. Start at `#read`.
 */
import { isUser } from "../../rules/addresses.js";
import { contentText } from "../../rules/content/text.js";
import { messageWindow } from "../../rules/delivery/window.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { Address, AgentAddress, Content } from "../../rules/types.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { isBlob, isError } from "../../rules/util/kinds.js";
import { optionCheck } from "../../rules/util/options.js";
import { bindMembers } from "../../rules/util/proxy.js";
import { isGroup } from "../../rules/threads/address.js";
import { endingOf } from "./ending.js";
import { LiveValue } from "./live.js";
import { outgoingOf, parseContent } from "../../rules/threads/outgoing.js";
import type { ConversationInfo, Overview } from "../../rules/threads/overview.js";
import { ownKey } from "../../rules/threads/rows.js";
import type { Reading, Source } from "./source.js";
import { LOADING } from "../../rules/threads/state.js";
import { Tail } from "./tail.js";
import type { Party, Row, ThreadAddress, ThreadInvitation, ThreadState } from "../../rules/threads/types.js";
import type { Thread, ThreadSendOptions } from "./types.js";

/** How many posts are read from each conversation, at first and at each `loadOlder`. */
const PAGE = 50;
/** `loadOlder` reads on while it finds only posts without a row, but not for ever. */
const PAGES_AT_ONCE_MAX = 10;

const checkSend = /* @__PURE__ */ optionCheck<ThreadSendOptions>({
  files: true,
  replyTo: true,
  shown: true,
  signal: true,
  onProgress: true,
});

/** @internal */
export class OpenThread implements Thread {
  readonly address: ThreadAddress;
  readonly #source: Source;
  readonly #live: LiveValue<ThreadState>;
  readonly #tails = new Map<Address, Tail>();
  /** The first message of each waiting invitation; `undefined` while it is fetched. */
  readonly #previews = new Map<Address, string | undefined>();
  /** How many older posts the next read adds. */
  #older = 0;
  #reading: Reading | undefined;
  /** The rows that the app has taken last. */
  #shown: readonly Row[] = [];

  constructor(source: Source, address: ThreadAddress) {
    bindMembers(this);
    this.address = address;
    this.#source = source;
    this.#live = new LiveValue(
      source.endpoint.log,
      LOADING,
      () => this.#read().catch((thrown: unknown) => this.#failed(thrown)),
      (refresh) => {
        // The reader should learn of a new device without having to write first.
        for (const user of [address, source.people.own]) if (user && isUser(user)) source.people.lookUp(user);
        return source.watch(refresh);
      },
    );
  }

  get isWatched(): boolean {
    return this.#live.isWatched;
  }

  get(): ThreadState {
    const state = this.#live.get();
    this.#shown = state.rows;
    return state;
  }

  subscribe(listener: () => void): () => void {
    return this.#live.subscribe(listener);
  }

  async load(): Promise<ThreadState> {
    await this.#live.load();
    return this.get();
  }

  async send(content: string | Content, options: ThreadSendOptions = {}): Promise<void> {
    checkSend(options);
    const { replyTo, shown = this.#shown, signal, onProgress } = options;
    if (isBlob(options.files)) throw invalidOptions("`files` is a list, such as `[file]`");
    const { endpoint, unsent, people } = this.#source;
    if (endpoint.state.connection.isRetired) throw new ConclaveError("device-retired", "this device is retired");
    const files = Array.from(options.files ?? []);
    const parts = content === "" && files.length > 0 ? [] : parseContent(content);
    const id = toBase64url(crypto.getRandomValues(new Uint8Array(16)));
    const hasCopies = people.own !== undefined && !isGroup(this.address);
    // Only this message waits for its files. Without files nothing is awaited, so messages keep the order of their calls.
    const upload = (file: Blob) => endpoint.attach(file, { signal, onProgress });
    const attached = files.length > 0 ? await Promise.all(files.map(upload)) : [];
    signal?.throwIfAborted();
    const draft = { id, thread: this.address, at: endpoint.now(), shown, replyTo, content: [...parts, ...attached] };
    await unsent.add(outgoingOf(draft, endpoint.address, hasCopies));
  }

  async markRead(shown: readonly Row[] = this.#shown): Promise<void> {
    // `onClick={markRead}` passes an event.
    const read = new Set((Array.isArray(shown) ? shown : this.#shown).map(({ hash }) => hash));
    if (this.#reading === undefined || read.size === 0) return;
    const { rows, deliveries } = this.#reading;
    const unseen = new Set(rows.flatMap(({ hash }) => (read.has(hash) ? [] : [hash])));
    const notices = rows.filter(({ hash, isUnread, entry }) => isUnread && entry === undefined && read.has(hash));
    await this.#source.unread.see(notices.flatMap(({ hash }) => hash ?? []));
    await this.#source.unread.acknowledge(deliveries.filter(({ hash }) => !unseen.has(hash)));
  }

  async loadOlder(): Promise<void> {
    let state = await this.#live.load();
    const oldest = state.rows[0]?.key;
    for (let page = 0; page < PAGES_AT_ONCE_MAX && state.hasOlder && state.rows[0]?.key === oldest; page++) {
      this.#older = PAGE;
      if (!isGroup(this.address)) this.#source.loadOlderCopies();
      state = await this.#live.load();
    }
  }

  async discard({ key }: Row): Promise<void> {
    await this.#source.unsent.discard(({ id }) => ownKey(id) === key);
  }

  async accept(): Promise<void> {
    const { overview } = await this.#source.snapshot();
    const asked = overview
      .conversationsOf(this.address)
      .flatMap(({ address, invitation }) => (invitation ? [address] : []));
    const waiting = [...asked, ...overview.fullIn(this.address)];
    // Accepting one device of a user accepts them all.
    const addresses = waiting.length > 0 ? waiting : [await this.#someAddress(overview)];
    for (const address of new Set(addresses)) await this.#source.endpoint.accept(address);
  }

  acceptDevice(device: AgentAddress): Promise<void> {
    return this.#source.people.accept(device);
  }

  async block(): Promise<void> {
    const { overview } = await this.#source.snapshot();
    const address = await this.#someAddress(overview);
    const agent = isGroup(address) ? overview.conversationsOf(address)[0]?.invitation?.from : address;
    if (agent === undefined)
      throw new ConclaveError("invalid-address", "block a member of a group with `Endpoint.block`");
    await this.#source.endpoint.block(agent);
  }

  /** The thread's conversation, or one device of its user. */
  async #someAddress(overview: Overview): Promise<Address> {
    const { address } = this;
    if (!isUser(address)) return address;
    const device =
      overview.conversationsOf(address)[0]?.address ?? (await this.#source.people.devicesOf(address))?.[0]?.agent;
    if (device === undefined) throw new ConclaveError("invalid-address", "this user has never opened the app");
    return device;
  }

  async #read(): Promise<ThreadState> {
    const { address } = this;
    const older = this.#older;
    this.#older = 0;
    const snapshot = await this.#source.snapshot();
    const { overview } = snapshot;
    const reading = await this.#source.read(address, snapshot, (conversation) => this.#entriesOf(conversation, older));
    const waitingFor = this.#waitingFor(overview, reading);
    // A member that does not answer may be retired, or have a new device. The first read asks about every member.
    const members = overview.membersOf(address).map((member) => (isUser(member) ? member : overview.partyOf(member)));
    for (const party of this.#reading ? waitingFor : members) if (isUser(party)) this.#source.people.lookUp(party);
    this.#reading = reading;
    const ending = await endingOf(this.#source.endpoint, address);
    const { rows, hasOlder, unread, devices } = reading;
    const conversations = overview.conversationsOf(address);
    const inUse = devices.filter(({ state }) => state !== "retired");
    const window = messageWindow(this.#source.endpoint.limits.unfinishedPosts);
    const isFull = (agent: AgentAddress) =>
      conversations.some((conversation) => conversation.address === agent && conversation.unfinished >= window);
    return {
      isLoading: false,
      error: undefined,
      rows,
      hasOlder,
      unread,
      waitingFor: ending.isEnded ? [] : waitingFor,
      leftOut: inUse.map(({ agent }) => agent).filter(isFull),
      heldDevices: inUse.flatMap(({ agent, isAccepted }) => (isAccepted ? [] : [agent])),
      invitation: this.#invitationOf(overview),
      isFull: overview.fullIn(address).length > 0,
      isBlocked: overview.isBlocked(address),
      ...ending,
    };
  }

  #failed(thrown: unknown): ThreadState {
    const state = this.#live.get();
    if (this.#source.isClosed && !state.isLoading) return state;
    return { ...state, isLoading: false, error: isError(thrown) ? thrown : new Error(describeError(thrown)) };
  }

  #entriesOf({ address, posts }: ConversationInfo, older: number) {
    const tail = this.#tails.get(address) ?? new Tail(this.#source.endpoint, address);
    this.#tails.set(address, tail);
    return tail.read((tail.start ?? posts - PAGE) - older, posts);
  }

  #waitingFor(overview: Overview, { rows, devices }: Reading): Party[] {
    const { address } = this;
    if (!isUser(address)) return overview.absentFrom(address);
    // A device that is never opened again stalls its conversation for ever. That matters only if no other device has signed.
    const open = rows.filter(({ author, kind, status }) => {
      return author === this.#source.endpoint.address && kind === "post" && (status === "waiting" || status === "sent");
    });
    const hasDevice = devices.some(({ user, state }) => user === address && state === "active");
    const isStalled = open.some(({ conversation }) => conversation && overview.absentFrom(conversation).length > 0);
    return isStalled || (open.length > 0 && !hasDevice) ? [address] : [];
  }

  #invitationOf(overview: Overview): ThreadInvitation | undefined {
    const invitation = overview
      .conversationsOf(this.address)
      .find((conversation) => conversation.invitation)?.invitation;
    if (invitation === undefined) return undefined;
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
