// @ts-nocheck
// Simulates one agent's store and engine. An `Engine` outlives the agent's processes, and is active while at least one
// of them is running.
// `OPERATIONS` implements the calls of `owner/local_endpoint.ts` that the client's features use.

import { LiveStateCache } from "../../../web-client/ts/owner/live_state_cache.ts";
import { INBOX_PAGE_MAX } from "../../../web-client/ts/owner/raw_events.ts";
import { ValueRowStore } from "../../../web-client/ts/owner/key_value_row_store.ts";
import { PublishRefusals } from "../../../web-client/ts/owner/publish_refusals.ts";
import { ConclaveError } from "../../../web-client/ts/rules/errors.ts";
import { Contacts } from "./contacts.mjs";
import { Topic } from "./conversation.mjs";
import { MemoryDatabase } from "./database.mjs";
import { citationRows, SimulatedDisk } from "./files.mjs";
import { Owner } from "./owner.mjs";
import { SECOND } from "./scheduler.mjs";

/**
 * How long a conversation's first post waits for a connection to the deployment. Mirrors the real engine's
 * `CONNECT_WAIT_MS`.
 */
export const FIRST_POST_MS = 45 * SECOND;

const noResponseError = () => new ConclaveError("network-unavailable", "no answer", { retryable: true });

export class Engine {
  database = new MemoryDatabase();
  disk = new SimulatedDisk();
  refusals = new PublishRefusals();
  /** This agent's state in each conversation, keyed by the conversation's canonical address. */
  sides = new Map();
  /** The agents whose conversations with this agent have been deleted. */
  forgotten = new Set();
  /** This agent's posts by the id that their call had, so that repeating a call is harmless. */
  sent = new Map();
  processes = new Set();
  live = new LiveStateCache();
  /** The unacknowledged deliveries, keyed by id, oldest first. */
  inbox = new Map();
  /** The time at which the engine connected, or `Infinity` while it is not online. */
  onlineSince = Infinity;
  /** The last time that a retirement warned that unsent posts would be lost. */
  warnedAt = -Infinity;
  /** The number of calls that the engine has received. */
  calls = 0;
  /** The `Owner` that runs the services, or `undefined` while no process is running. */
  owner;
  #hasNetwork = true;
  #isReportDue = false;
  #sequence = 0;
  #waitingForDelivery = [];
  /** The agents whose cards the engine has stored. */
  #pinned;
  /**
   * The promise that queued sends are waiting on, keyed by address. Sends are queued while they need an agent card or a
   * connection to the deployment.
   */
  #queuedSends = new Map();
  #waitingForConnection = [];

  /** If `admitsAll` is false, a stranger's conversation stays pending until the agent's owner accepts it. */
  constructor(world, identity, { admitsAll = true } = {}) {
    Object.assign(this, { world, identity, admitsAll, address: identity.address });
    this.contacts = new Contacts(this);
    this.#pinned = new Set([this.address]);
    world.registry.register(identity);
    world.engines.set(this.address, this);
  }

  get isOnline() {
    return this.onlineSince < Infinity;
  }

  attach(process) {
    if (this.processes.size === 0) {
      this.live = new LiveStateCache();
      this.#emitConnection("connecting");
      for (const side of this.sides.values()) side.reportAll();
      this.world.time.after(this.world.time.tripMs(), () => this.reconnect());
    }
    this.processes.add(process);
    if (this.owner === undefined) this.changeOwner(process);
    else process.connect(this.owner);
  }

  /** Makes `process` the store owner. Its services start empty, even if it was the owner before. */
  changeOwner(process) {
    this.owner?.stop();
    this.owner = process && new Owner(this, process);
    for (const one of this.processes) one.connect(this.owner);
  }

  detach(process) {
    this.processes.delete(process);
    if (this.owner.process === process) this.changeOwner([...this.processes][0]);
    if (this.processes.size > 0) return;
    this.onlineSince = Infinity;
    this.#waitingForDelivery = [];
    this.#waitingForConnection = [];
    this.#queuedSends = new Map();
  }

  setNetwork(hasNetwork) {
    this.#hasNetwork = hasNetwork;
    this.reconnect();
  }

  get reachesDeployment() {
    return this.#hasNetwork && !this.world.registry.isBarred(this.address);
  }

  /** Updates the connection state to reflect the network's availability and the agent's status in the Registry. */
  reconnect() {
    if (this.processes.size === 0 || (this.isOnline && this.reachesDeployment)) return;
    this.onlineSince = this.reachesDeployment ? this.world.time.now : Infinity;
    if (this.isOnline && this.#isReportDue) this.reportOpened();
    this.#emitConnection(this.isOnline ? "online" : "offline");
    if (!this.isOnline) return;
    for (const side of this.sides.values()) side.syncSoon();
    for (const resume of this.#waitingForConnection.splice(0)) resume();
  }

  /** Reports device activity to the Registry, like `device_activity_reporter.ts` but without throttling. */
  reportOpened() {
    this.#isReportDue = !this.reachesDeployment;
    if (!this.#isReportDue) this.world.registry.reportOpened(this.address);
  }

  #emitConnection(state) {
    const more = state === "offline" && { reason: this.world.registry.isRetired(this.address) ? "retired" : "network" };
    this.emit({ kind: "connection", state, since: this.world.time.now, detail: null, nextAttemptAt: null, ...more });
  }

  emit(event) {
    if (event.kind === "post" && event.stage === "certified")
      void this.database.transact(true, [], [], () => citationRows(event));
    this.#notify(this.live.apply(event));
  }

  #notify(events) {
    this.owner?.notify(events);
    for (const process of this.processes) process.notify(events);
  }

  /** Sends a `ViewEvent` (see `owner/raw_events.ts`) to the owner's views, if it has any. */
  tellViews({ address }, stored, fields) {
    for (const listener of this.owner?.viewListeners ?? []) listener({ address, stored, ...fields });
  }

  /**
   * Returns the members of `address` other than this agent. As in the real engine, this agent is implicitly a member of
   * every group that it addresses.
   */
  #otherMembers(address) {
    const names = address.slice(address.indexOf(":") + 1).split(",");
    return names.map((name) => `agent:${name}`).filter((agent) => agent !== this.address);
  }

  /** Returns the canonical form of `address`, which is the form that the engine reports. */
  canonical(address) {
    const others = this.#otherMembers(address);
    if (others.length === 1) return others[0];
    return `group:${[this.address, ...others].map((agent) => agent.slice("agent:".length)).sort()}`;
  }

  /** Returns this agent's state in the conversation at `address`, or `undefined` if the conversation is not stored. */
  storedAt(address) {
    const side = this.sides.get(this.canonical(address));
    return side?.phase === "stored" ? side : undefined;
  }

  /**
   * Returns this agent's state in the conversation at `address`, creating it if the conversation has not started yet.
   */
  sideAt(address) {
    if (!this.sides.has(this.canonical(address))) {
      const engines = [this, ...this.#otherMembers(address).map((agent) => this.world.engines.get(agent))];
      if (engines.length > 3) throw new TypeError("the simulated engine has no group of more than three");
      for (const side of new Topic(engines).sides) {
        if (side.engine.forgotten.has(side.address)) side.phase = "forgotten";
        else side.engine.sides.set(side.address, side);
      }
    }
    return this.sides.get(this.canonical(address));
  }

  /** Stores an agent's card. Resolves with the agent's identity, or with `undefined` if the agent is not registered. */
  async pin(agent) {
    const find = () => this.world.registry.identityOf(agent);
    const identity = this.#pinned.has(agent) ? find() : await this.askRegistry(find);
    if (identity !== undefined) this.#pinned.add(agent);
    return identity;
  }

  /**
   * Looks up the members' agent cards, as sending, accepting and blocking do. An existing conversation or invitation
   * already contains the cards.
   */
  async lookUp(address) {
    const others = this.#otherMembers(address);
    const side = this.sides.get(this.canonical(address));
    if (side !== undefined && side.phase !== "unknown") for (const agent of others) this.#pinned.add(agent);
    if ((await Promise.all(others.map((agent) => this.pin(agent)))).includes(undefined))
      throw new ConclaveError("unknown-agent", `a member of ${address} is not registered`);
    if (this.forgotten.has(this.canonical(address)))
      throw new ConclaveError("forgotten", "the conversation is deleted");
    return this.sideAt(address);
  }

  /**
   * Calls `store` once the conversation is ready to accept a post, preserving call order. The first post in a
   * conversation needs a connection to the deployment.
   */
  whenReady(to, store) {
    const address = this.canonical(to);
    const queued = this.#queuedSends;
    const stored = this.storedAt(address);
    if (stored !== undefined && !queued.has(address)) {
      for (const agent of stored.others) this.#pinned.add(agent);
      return store(stored);
    }
    if (!queued.has(address)) {
      const ready = this.lookUp(address).then((side) => this.#untilConnected().then(() => side));
      queued.set(address, ready);
      void Promise.allSettled([ready]).then(() => queued.delete(address));
    }
    // If the engine has stopped in the meantime, the post is not stored and the promise never settles.
    return queued.get(address).then((side) => (queued === this.#queuedSends ? store(side) : new Promise(() => {})));
  }

  async #untilConnected() {
    if (this.isOnline) return;
    const { promise, resolve, reject } = Promise.withResolvers();
    this.#waitingForConnection.push(resolve);
    await promise.finally(this.world.time.after(FIRST_POST_MS, () => reject(noResponseError())));
  }

  forget(peer, bars) {
    const side = bars && !this.forgotten.has(peer) ? this.sideAt(peer) : this.sides.get(peer);
    this.#pinned.delete(peer);
    if (side === undefined || (!bars && side.phase === "unknown" && !this.contacts.choices.has(peer))) return;
    side.phase = "forgotten";
    this.sides.delete(peer);
    this.forgotten.add(peer);
    this.contacts.forget(peer, side, bars);
    this.world.noteVerdict(side);
    for (const [id, delivery] of this.inbox) if (delivery.side === side) this.inbox.delete(id);
    const unloaded = { kind: "unloaded", address: peer };
    this.live.apply(unloaded);
    this.#notify([unloaded, { kind: "contacts" }]);
  }

  deliver(post, side) {
    const id = String((this.#sequence += 1));
    this.inbox.set(id, { id, post, side });
    this.tellViews(side, "delivery", { id, sequence: Number(id), author: post.author, hash: post.hash });
    for (const resume of this.#waitingForDelivery.splice(0)) resume();
  }

  /** Converts an inbox entry to a `RawDelivery` (see `owner/raw_events.ts`). */
  #toRawDelivery({ id, post: { postId, hash, author, content }, side }) {
    const place = side.isDirect ? { kind: "direct" } : { kind: "group", members: side.topic.members };
    const message = JSON.stringify({ ...place, address: side.address, sender: author, postId, content });
    return [id, message, this.contacts.contactStatusOf(author), id, hash];
  }

  async peek(from, waits) {
    for (;;) {
      const delivery = this.inbox.values().find(({ id }) => Number(id) >= from);
      if (delivery !== undefined || !waits) return delivery && this.#toRawDelivery(delivery);
      await new Promise((resume) => this.#waitingForDelivery.push(resume));
    }
  }

  peekPage(from) {
    const later = this.inbox.values().filter(({ id }) => Number(id) >= from);
    return Array.from(later.take(INBOX_PAGE_MAX), (delivery) => this.#toRawDelivery(delivery));
  }

  /** Deletes every value whose key starts with `prefix`, as if another process had done it. */
  async deleteValues(prefix) {
    for (const key of this.database.keys())
      if (key.startsWith(prefix)) await OPERATIONS.writeValue(this, key, null, { condition: { kind: "always" } });
  }

  /**
   * Simulates a request to the Registry. With `hasProof: false`, the request carries no agent proof, so it also
   * succeeds for a retired device.
   */
  askRegistry(answer, { hasProof = true } = {}) {
    const { registry } = this.world;
    const reaches = () =>
      hasProof ? this.reachesDeployment : this.#hasNetwork && !registry.suspended.has(this.identity.user);
    return this.roundTrip(answer, () => reaches() && !registry.isDown);
  }

  /**
   * Simulates a network round trip: runs `answer` at the deployment, and resolves with its result when the response
   * arrives.
   */
  async roundTrip(answer, isServed = () => this.reachesDeployment) {
    const { time } = this.world;
    await time.sleep(time.tripMs());
    if (!isServed()) throw noResponseError();
    const result = answer();
    await time.sleep(time.tripMs());
    return result;
  }
}

function checkSendsAllowed(engine) {
  if (engine.live.state().connection.reason === "retired")
    throw new ConclaveError("device-retired", "this device is retired");
}

function send(engine, to, json, postId, untilStored, key) {
  if (!untilStored) throw new TypeError("the simulated engine cannot wait for a post");
  checkSendsAllowed(engine);
  return engine.whenReady(to, (side) => {
    const post = engine.sent.get(postId) ?? side.send(JSON.parse(json), postId, key);
    engine.sent.set(postId, post);
    return { postId: post.postId, hash: post.hash };
  });
}

export const OPERATIONS = {
  send,
  sendOnce: send,
  sendFromOutbox: (engine, ...post) => send(engine, ...post, true),
  checkSendsAllowed,
  createUpload: (engine, digest) => engine.roundTrip(() => engine.world.files.authorize(digest)),
  findSent(engine, to, key) {
    const side = engine.storedAt(to);
    const post = side?.byKey.get(key);
    return post && { postId: post.postId, content: post.content, isCertified: !side.unfinished.has(post) };
  },
  peek: (engine, ...query) => engine.peek(...query),
  peekPage: (engine, from) => engine.peekPage(from),
  acknowledge(engine, wanted) {
    const ids = wanted.filter((id) => engine.inbox.delete(id));
    if (ids.length > 0) engine.emit({ kind: "acknowledgment", ids });
    return ids;
  },
  forget: (engine, agent, bars) => engine.forget(agent, bars),
  arrivals: (_engine, _address, hashes) => hashes.map(() => 0),
  waitingFor: (engine, address) => engine.storedAt(address)?.awaited,
  readValue: ({ database }, key) => new ValueRowStore(database).read(key),
  listValues: ({ database }, ...page) => new ValueRowStore(database).list(...page),
  async writeValue(engine, key, json, options) {
    if (json !== null) engine.disk.checkRoom();
    const rows = new ValueRowStore(engine.database, { bytesMax: engine.world.limits.valuesBytes });
    const result = await rows.write({ key, json }, options).catch((error) => {
      if (error.code === "quota-exceeded") engine.world.noteLimit("valuesBytes");
      throw error;
    });
    if (result.before !== result.after)
      for (const changed of options.reportedKeys ?? [key]) engine.emit({ kind: "value", key: changed });
    return result;
  },
  history(engine, address, query) {
    const side = engine.storedAt(address);
    if (side === undefined) throw new ConclaveError("not-found", "there is no such conversation");
    return side.page(JSON.parse(query));
  },
  conversations: ({ sides, contacts }) =>
    [...sides.values()]
      .filter(({ phase }) => phase === "stored")
      .map((side) => ({
        address: side.address,
        members: side.topic.members,
        posts: side.certified,
        unfinished: side.unfinished.size,
        isFromStranger: contacts.isFromStranger(side),
        ...(contacts.isDeclined(side) && { isDeclined: true }),
        state: "ready",
        detail: null,
      })),
  contacts({ sides, contacts }) {
    const peers = [...sides.values()].filter(({ isDirect, phase }) => isDirect && phase !== "unknown");
    return [...new Set([...contacts.choices.keys(), ...peers.map(({ address }) => address)])]
      .map((agent) => ({ agent, contactStatus: contacts.contactStatusOf(agent) }))
      .filter(({ contactStatus }) => contactStatus !== "stranger");
  },
  invitations: ({ sides, contacts }) =>
    [...sides.values()]
      .filter((side) => contacts.isInvitation(side) && side.verdict !== "blocked")
      .map(({ invitation }) => invitation),
  async preview(engine, address) {
    const side = engine.sides.get(address);
    if (side === undefined || !engine.contacts.isInvitation(side)) return null;
    return engine.roundTrip(() => side.topic.published[0]?.content ?? null).catch(() => null);
  },
  async choose(engine, choice, address) {
    engine.contacts.choose(choice, await engine.lookUp(address));
    engine.emit({ kind: "contacts" });
  },
  principal: async (engine, agent) => (await engine.pin(agent))?.principalId,
  isRegistered: async (engine, agent) => (await engine.pin(agent)) !== undefined,
  // The simulated engine keeps all conversations loaded.
  load: () => undefined,
  noteActivity: (engine) => engine.reportOpened(),
  clockOffset: () => 0,
  // These are no-ops because a retirement has already waited for its own tab's sends by this point, and waiting for
  // other tabs is not simulated.
  holdSends: () => undefined,
  drain: () => undefined,
};
