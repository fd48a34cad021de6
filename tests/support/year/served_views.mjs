// @ts-nocheck
// Simulates several tabs of one device, whose views are served by a store owner that keeps changing and whose messages
// get lost. After each round of random events, every view and list must equal a fresh snapshot: the one that a new tab
// gets from a new store owner. Start reading at `TabSimulation.runRound`.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { conversation, conversations } from "../../../web-client/ts/app/conversations.ts";
import { withContext } from "../../../web-client/ts/rules/content/post_context.ts";
import { SOON_MS } from "./checkers.mjs";
import { Engine } from "./engine.mjs";
import { createIdentity } from "./identity.mjs";
import { Process } from "./process.mjs";
import { MINUTE, SECOND } from "./scheduler.mjs";
import { FreshTab, Tab } from "./tab.mjs";
import { World } from "./world.mjs";

const ROUNDS = 4;
const EVENTS_PER_ROUND = 30;
const TABS_MAX = 3;

/** The other parties: three users' devices, and two agents that are not devices. */
const PEERS = [["ben-0", "user:ben"], ["cem-0", "user:cem"], ["eve-0", "user:eve"], ["bank"], ["clerk"]];
/** The other members of each conversation, as indexes into `PEERS`. */
const CONVERSATIONS = [[0], [1], [2], [3], [4], [0, 3], [1, 4]];

/** The events by name. Each has a weight, and a function that takes the simulation and a random tab. */
const EVENTS = {
  "a peer posts": [12, (sim) => sim.receivePosts()],
  "a peer goes offline or returns": [1, (sim) => sim.toggleNetwork(sim.pick(sim.peers).engine)],
  "a peer gets another device": [0.3, (sim) => sim.addDevice()],
  "a device is retired": [0.3, (sim) => sim.retire()],
  "a peer is suspended or resumed": [1, (sim) => sim.toggleSuspension()],

  "a view opens": [5, (sim, tab) => sim.openView(tab)],
  "a list opens": [2, (sim, tab) => sim.openList(tab)],
  "a view or list closes": [2, (sim, tab) => sim.unsubscribe(tab)],
  "the user pages": [4, (sim, tab) => sim.someView(tab)[sim.pick(["loadOlder", "loadOlder", "loadNewer"])]()],
  "the user jumps": [3, (sim, tab) => sim.jump(sim.someView(tab))],
  "the user reads": [4, (sim, tab) => sim.someView(tab).markRead()],
  "the user sends": [4, (sim, tab) => sim.someView(tab).send(`mine ${sim.world.time.tick()}`)],
  "the user accepts": [3, (sim, tab) => sim.someView(tab).accept()],
  "the user blocks": [1, (sim, tab) => sim.someView(tab).block()],
  "the user hides or unhides a group": [2, (sim, tab) => sim.toggleHidden(tab)],
  "the user forgets a peer": [0.3, (sim, tab) => tab.endpoint.forget(sim.pick(sim.peers).endpoint.address)],

  "a tab opens": [1, (sim) => sim.tabs.length < TABS_MAX && sim.openTab()],
  "a tab closes": [0.5, (sim, tab) => sim.replaceTab(tab, () => tab.endpoint.close())],
  "a tab crashes": [0.5, (sim, tab) => sim.replaceTab(tab, () => tab.crash())],
  "the owner changes": [3, (sim, tab) => sim.changeOwnerSoon(tab)],
};

class TabSimulation {
  tabs = [];
  /** What the simulation has exercised, so that a test can tell that it was not idle. */
  counts = { views: 0, lists: 0, rows: 0, keptRows: 0, ownerChanges: 0, lostMessages: 0 };
  #engine;
  /** Whether the store owner may change in the current round. */
  #changesOwner = false;
  /** Each tab's subscriptions: a map from the view or list to its `unsubscribe` function and, for a list, `limit`. */
  #subscriptions = new Map();

  constructor(world) {
    this.world = world;
    this.#engine = new Engine(world, createIdentity("ann-0", "user:ann"), { admitsAll: this.pick([true, false]) });
    this.peers = PEERS.map((names) => {
      const engine = new Engine(world, createIdentity(...names));
      return { engine, endpoint: new Process(engine).endpoint };
    });
    this.conversations = CONVERSATIONS.map((indexes) => {
      const members = indexes.map((index) => this.peers[index]);
      const names = [this.#engine, ...members.map(({ engine }) => engine)].map(({ identity }) => identity.agentName);
      return { members, address: `group:${names.sort()}` };
    });
  }

  async runRound() {
    const { world } = this;
    // A restart repairs whatever was stale before it, so some rounds have no faults of one kind or of either.
    const losesMessages = this.pick([true, true, false]);
    this.#changesOwner = this.pick([true, false]);
    while (this.tabs.length < 2) this.openTab();
    for (let count = 0; count < EVENTS_PER_ROUND; count++) {
      if (losesMessages) this.pick(this.tabs).lossesLeft = this.pick([0, 1, 3]);
      this.#startEvent();
      await world.pass(this.pick([0, 2, 20, 150, SECOND, 5 * SECOND]));
    }
    await world.pass(MINUTE);

    // A tab notices a lost message only from a later one, so end with a message to each tab that is not lost.
    for (const tab of this.tabs) tab.lossesLeft = 0;
    this.#engine.emit({ kind: "value", key: "the last message" });
    await world.pass(MINUTE);

    // Opening a view looks its members up. Keep the fresh views from learning anything that the store does not know.
    world.registry.isDown = true;
    await world.pass(5 * SECOND);
    await this.#compareWithFreshSnapshots();
    world.registry.isDown = false;
  }

  pick(items) {
    return items[this.world.time.draw(items.length)];
  }

  #startEvent() {
    const { world } = this;
    const events = Object.entries(EVENTS);
    let rest = (world.time.draw(1_000) / 1_000) * events.reduce((sum, [, [weight]]) => sum + weight, 0);
    const [name, [, run]] = events.find(([, [weight]]) => (rest -= weight) < 0);
    const tab = this.pick(this.tabs);
    world.trace?.(`> ${name} (tab ${this.tabs.indexOf(tab)})`);
    // A call may be rejected with a typed error, for example because its conversation is blocked.
    void world.follow(tab, name, Promise.try(run, this, tab));
  }

  // What the other parties do.

  /** Makes a peer send a few posts, which may quote an old one. A peer's first post is an invitation. */
  receivePosts() {
    const { time } = this.world;
    const { members, address } = this.pick(this.conversations);
    const { engine, endpoint } = this.pick(members);
    const history = engine.storedAt(address)?.history ?? [];
    const send = () => {
      const replyTo = this.pick([undefined, undefined, this.pick(history)?.hash]);
      const content = withContext(`theirs ${time.tick()}`, {
        at: time.now,
        after: history.at(-1)?.hash ?? null,
        replyTo,
      });
      return endpoint.send(address, content, { until: "stored" });
    };
    return Promise.all(Array.from({ length: this.pick([1, 1, 2, 5]) }, send));
  }

  toggleNetwork(engine) {
    engine.setNetwork(!engine.isOnline);
  }

  #someDevice() {
    return this.pick(this.peers.filter(({ engine }) => engine.identity.user)).engine;
  }

  addDevice() {
    void new Engine(this.world, createIdentity(`device-${this.world.time.tick()}`, this.#someDevice().identity.user));
  }

  /** Retires a device. It stays connected, like a stolen one that publishes through another caller. */
  retire() {
    this.world.registry.retire(this.#someDevice().address);
  }

  toggleSuspension() {
    const { suspended } = this.world.registry;
    const { identity } = this.pick(this.peers).engine;
    const party = identity.user ?? identity.address;
    if (!suspended.delete(party)) suspended.add(party);
  }

  // What the user does.

  openView(tab) {
    return this.#subscribe(tab, conversation(tab.endpoint, this.pick(this.conversations).address));
  }

  openList(tab) {
    const limit = this.pick([1, 2, Infinity]);
    this.#subscribe(tab, conversations(tab.endpoint, { limit }), limit);
  }

  someView(tab) {
    return this.pick([...this.#subscriptions.get(tab).keys()].filter(({ address }) => address)) ?? this.openView(tab);
  }

  unsubscribe(tab) {
    const subscriptions = this.#subscriptions.get(tab);
    const live = this.pick([...subscriptions.keys()]);
    subscriptions.get(live)?.unsubscribe();
    subscriptions.delete(live);
  }

  /** Jumps to a random certified post, or to the newest if there is none. */
  jump(view) {
    const post = this.pick(this.#engine.storedAt(view.address)?.history ?? []);
    return view.openAt(post && `${post.author} ${post.postId}`);
  }

  toggleHidden(tab) {
    const { address } = this.pick(this.conversations.filter(({ members }) => members.length > 1));
    return conversation(tab.endpoint, address)[this.pick(["hide", "unhide"])]();
  }

  #subscribe(tab, live, limit) {
    const subscriptions = this.#subscriptions.get(tab);
    if (subscriptions.has(live)) return live;
    let before = new Map();
    const unsubscribe = live.subscribe(({ rows, conversations: summaries }) => {
      const after = new Map((rows ?? summaries).map((row) => [row.key ?? row.address, row]));
      for (const [key, row] of after)
        if (row === before.get(key)) this.counts.keptRows += 1;
        else if (isDeepStrictEqual(row, before.get(key)))
          this.world.fail(new Error(`unchanged rows keep their identity: ${key} is a copy`));
      before = after;
    });
    subscriptions.set(live, { unsubscribe, limit });
    return live;
  }

  // What the browser does.

  openTab() {
    const tab = new Tab(this.#engine);
    this.tabs.push(tab);
    this.#subscriptions.set(tab, new Map());
    this.openList(tab);
    this.openView(tab);
    tab.onStop = () => (this.counts.lostMessages += tab.lostMessages);
  }

  /** Ends a tab, and opens another if it was the last. */
  replaceTab(tab, end) {
    if (tab === this.#engine.owner.process && !this.#changesOwner) return;
    this.tabs.splice(this.tabs.indexOf(tab), 1);
    this.#subscriptions.delete(tab);
    const ending = end();
    if (this.tabs.length === 0) this.openTab();
    return ending;
  }

  /** Makes a tab the store owner after a short delay, which lets the change interrupt the next events at any point. */
  async changeOwnerSoon(tab) {
    if (!this.#changesOwner) return;
    await this.world.time.sleep(this.world.time.draw(200));
    if (!tab.isRunning) return;
    this.#engine.changeOwner(tab);
    this.counts.ownerChanges += 1;
  }

  // The check.

  async #compareWithFreshSnapshots() {
    const { world, counts } = this;
    // A tab has only one view of each conversation, so each old tab needs its own new one.
    const fresh = this.tabs.map((tab) => new FreshTab(this.#engine, tab));
    const pairs = this.tabs.flatMap((old, tab) =>
      Array.from(this.#subscriptions.get(old), ([shown, { limit }]) => {
        const { address } = shown;
        const { endpoint } = fresh[tab];
        const live = address ? conversation(endpoint, address) : conversations(endpoint, { limit });
        return { tab, address, limit, snapshot: shown.get(), live };
      }),
    );
    this.#engine.changeOwner(fresh[0]);
    for (const { live } of pairs) live.subscribe(() => undefined);
    await world.pass(SOON_MS);
    for (const { tab, address, limit, snapshot, live } of pairs) {
      counts[address ? "views" : "lists"] += 1;
      counts.rows += snapshot.rows?.length ?? 0;
      try {
        assert.deepEqual(snapshot, live.get());
      } catch ({ message }) {
        const name = address ? `the view of ${world.labelOf(address)}` : `the list with limit ${limit}`;
        throw new Error(`every view ends equal to a fresh snapshot: ${name} in tab ${tab} differs\n${message}`);
      }
    }
    for (const process of fresh) process.crash();
  }
}

/** Runs the simulation for `seed`. The result has the same form as that of `simulateSeed` in `simulate.mjs`. */
export async function simulateSeed(seed, { explains } = {}) {
  const trace = [];
  const options = { checkers: {}, trace: explains && ((line) => trace.push(line)) };
  // Spread the seeds, because the first numbers of a linear congruential generator are similar for similar seeds.
  const world = new World({ seed: Math.imul(seed, 0x9e3779b1), asksAboutNewDevices: false }, options);
  const simulation = new TabSimulation(world);
  const { setTimeout, clearTimeout } = globalThis;
  globalThis.setTimeout = (run, ms = 0) => world.time.after(ms, run);
  globalThis.clearTimeout = (cancel) => cancel?.();
  try {
    for (let round = 0; round < ROUNDS; round++) await simulation.runRound();
    for (const tab of simulation.tabs) tab.crash();
    return { trace, counts: simulation.counts };
  } catch (error) {
    return { error, trace, counts: simulation.counts };
  } finally {
    Object.assign(globalThis, { setTimeout, clearTimeout });
  }
}
