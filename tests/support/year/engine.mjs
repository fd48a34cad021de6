// @ts-nocheck
// Stands in for one agent's store and engine. It outlives the agent's processes, and works while one of them runs.
// `OPERATIONS` has the calls of `owner/local_endpoint.ts` that `app/` makes.

import { LiveState } from "../../../target/client-package/dist/endpoint/owner/live_state.js";
import {
  ANY,
  listValues,
  readValue,
  writeValue,
} from "../../../target/client-package/dist/endpoint/owner/value_rows.js";
import { ConclaveError } from "../../../target/client-package/dist/rules/errors.js";
import { Side } from "./conversation.mjs";
import { MemoryDatabase } from "./database.mjs";
import { REGISTRY_KEY } from "./identity.mjs";
import { DAY } from "./scheduler.mjs";

const VALUES_BYTES_MAX = 2 << 20;

const noAnswer = () => new ConclaveError("network-unavailable", "no answer", { retryable: true });

export class Engine {
  database = new MemoryDatabase();
  /** By the other member's address. */
  sides = new Map();
  /** The agents whose conversations are deleted. */
  forgotten = new Set();
  processes = new Set();
  live = new LiveState();
  /** The unacknowledged deliveries by their ids, oldest first. */
  inbox = new Map();
  /** When the engine has connected. It is `Infinity` while it is not online. */
  onlineSince = Infinity;
  /** How many calls it has got. */
  calls = 0;
  /** Resolves when the Registry has answered this opening's first report. `ownDevices` has its latest answer. */
  reported;
  ownDevices;
  /** Gets each value that is written. */
  onValue = () => {};
  #hasNetwork = true;
  #offlineSince = 0;
  #isReportDue = false;
  #sequence = 0;
  #waitingForDelivery = [];
  #cancelReport = () => {};

  constructor(world, identity) {
    Object.assign(this, { world, identity, address: identity.address });
    world.registry.register(identity);
    world.engines.set(this.address, this);
  }

  get isOnline() {
    return this.onlineSince < Infinity;
  }

  wasOnlineAfter(time) {
    return this.isOnline || this.#offlineSince > time;
  }

  #setOnline(isOnline) {
    const { now } = this.world.time;
    if (this.isOnline) this.#offlineSince = now;
    this.onlineSince = isOnline ? now : Infinity;
  }

  attach(process) {
    if (this.processes.size === 0) {
      this.live = new LiveState();
      this.#emitConnection("connecting");
      for (const side of this.sides.values()) side.reportAll();
      this.reported = Promise.withResolvers();
      this.#reportOpened();
      this.world.time.after(this.world.time.tripMs(), () => this.reconnect());
    }
    this.processes.add(process);
  }

  detach(process) {
    this.processes.delete(process);
    if (this.processes.size > 0) return;
    this.#setOnline(false);
    this.#waitingForDelivery = [];
    this.#cancelReport();
  }

  setNetwork(hasNetwork) {
    this.#hasNetwork = hasNetwork;
    this.reconnect();
  }

  get reachesDeployment() {
    return this.#hasNetwork && !this.world.registry.isBarred(this.address);
  }

  /** Brings the connection in line with the network and the Registry. */
  reconnect() {
    if (this.processes.size === 0 || (this.isOnline && this.reachesDeployment)) return;
    this.#setOnline(this.reachesDeployment);
    if (this.isOnline && this.#isReportDue) this.#reportOpened();
    this.#emitConnection(this.isOnline ? "online" : "offline");
    for (const side of this.isOnline ? this.sides.values() : []) {
      side.refreshHead();
      side.syncSoon();
    }
  }

  /** Like `opened_reports.ts`. */
  #reportOpened() {
    this.#isReportDue = !this.reachesDeployment;
    if (this.#isReportDue || this.identity.user === undefined) return;
    this.world.registry.reportOpened(this.address);
    this.ownDevices = this.world.registry.lookUp(this.address, this.identity.user).devices;
    this.reported.resolve();
    this.#cancelReport = this.world.time.after(DAY, () => this.#reportOpened());
  }

  #emitConnection(state) {
    const more = state === "offline" && this.world.registry.isRetired(this.address) && { isRetired: true };
    this.emit({ kind: "connection", state, since: this.world.time.now, detail: null, nextAttemptAt: null, ...more });
  }

  emit(event) {
    const events = this.live.take(event);
    for (const process of this.processes) process.notify(events);
  }

  sideWith(peer) {
    if (!this.sides.has(peer)) {
      const [other, published] = [this.world.engines.get(peer), []];
      const [own, others] = [new Side(this, peer, published), new Side(other, this.address, published)];
      [own.other, others.other] = [others, own];
      this.sides.set(peer, own);
      other.sides.set(this.address, others);
    }
    return this.sides.get(peer);
  }

  forget(peer) {
    if (!this.sides.delete(peer)) return;
    this.forgotten.add(peer);
    for (const [id, [, message]] of this.inbox) if (JSON.parse(message).address === peer) this.inbox.delete(id);
    const unloaded = { kind: "unloaded", address: peer };
    this.live.take(unloaded);
    for (const process of this.processes) process.notify([unloaded, { kind: "contacts" }]);
  }

  deliver({ postId, hash, author, content }) {
    const sequence = String((this.#sequence += 1));
    const message = JSON.stringify({ kind: "direct", address: author, sender: author, postId, content });
    this.inbox.set(sequence, [sequence, message, "known", sequence, hash]);
    for (const resume of this.#waitingForDelivery.splice(0)) resume();
  }

  async peek(from, waits) {
    for (;;) {
      const delivery = this.inbox.values().find(([sequence]) => Number(sequence) >= from);
      if (delivery !== undefined || !waits) return delivery;
      await new Promise((resume) => this.#waitingForDelivery.push(resume));
    }
  }

  /** Deletes values as another process would. */
  async deleteValues(prefix) {
    for (const key of this.database.keys())
      if (key.startsWith(prefix)) await OPERATIONS.writeValue(this, key, "", ANY, "[]");
  }

  askRegistry(answer) {
    return this.roundTrip(() => {
      if (this.world.registry.isDown) throw noAnswer();
      return answer();
    });
  }

  /** Resolves with what `answer` returns at the deployment, one round trip later. */
  async roundTrip(answer) {
    const { time } = this.world;
    const trip = () => new Promise((resolve) => time.after(time.tripMs(), resolve));
    await trip();
    if (!this.reachesDeployment) throw noAnswer();
    const result = answer();
    await trip();
    return result;
  }
}

function send(engine, to, json, postId, untilStored, key) {
  if (!untilStored) throw new TypeError("the simulated engine cannot wait for a post");
  if (engine.live.state().connection.isRetired) throw new ConclaveError("device-retired", "this device is retired");
  if (engine.forgotten.has(to)) throw new ConclaveError("forgotten", "the conversation is deleted");
  const post = engine.sideWith(to).send(JSON.parse(json), postId, key);
  return { postId: post.postId, hash: post.hash };
}

export const OPERATIONS = {
  send,
  sendOnce: send,
  findSent({ sides }, to, key) {
    const post = sides.get(to)?.byKey.get(key);
    return post && { postId: post.postId, content: post.content, isCertified: !sides.get(to).unfinished.has(post) };
  },
  peek: (engine, from, waits) => engine.peek(from, waits),
  acknowledge(engine, id) {
    if (!engine.inbox.delete(id)) throw new ConclaveError("not-found", "there is no such delivery");
    engine.emit({ kind: "acknowledgment", id });
  },
  forget: (engine, agent) => engine.forget(agent),
  readValue: ({ database }, key) => readValue(database, key),
  listValues: ({ database }, ...page) => listValues(database, ...page),
  async writeValue(engine, key, json, expected, others, isExempt) {
    const bytesMax = isExempt ? Infinity : VALUES_BYTES_MAX;
    const values = await writeValue(engine.database, [key, json], expected, JSON.parse(others), bytesMax);
    if (values[0] === values[1]) return values;
    engine.onValue(key, values[1]);
    engine.emit({ kind: "value", key });
    return values;
  },
  history({ sides }, address, query) {
    if (!sides.has(address)) throw new ConclaveError("not-found", "there is no such conversation");
    return sides.get(address).page(JSON.parse(query));
  },
  conversations: (engine) =>
    [...engine.sides.values()].map(({ peer, certified, unfinished }) => ({
      address: peer,
      members: [engine.address, peer].sort(),
      posts: certified,
      unfinished: unfinished.size,
      state: "ready",
      detail: null,
    })),
  contacts: ({ sides }) => [...sides.keys()].map((agent) => ({ agent, standing: "known" })),
  invitations: () => [],
  readState: ({ sides }, address) => sides.get(address)?.readState ?? "complete",
  refreshHeads: (engine, addresses) =>
    engine.roundTrip(() => addresses.forEach((address) => engine.sides.get(address)?.refreshHead())),
  principal: ({ world }, agent) => world.registry.identityOf(agent)?.principalId,
  isRegistered: ({ world }, agent) => world.registry.identityOf(agent) !== undefined,
  registryKey: () => REGISTRY_KEY,
  signStatement: ({ identity }) => [JSON.stringify(identity.card), identity.jws],
  isSigned: () => true,
  reportedOpen: (engine) => engine.reported.promise.then(() => engine.ownDevices),
  clockOffset: () => 0,
};
