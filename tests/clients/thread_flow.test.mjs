// Tests how a thread sends, pages and waits for the Registry, on an imitation of the endpoint's public methods.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTask } from "node:timers/promises";
import { readContent, ConclaveError, withContext } from "../../target/client-package/dist/index.js";
import { LookupCache } from "../../target/client-package/dist/app/threads/lookup_cache.js";
import { Reader } from "../../target/client-package/dist/app/messages/reader.js";
import { ThreadStore } from "../../target/client-package/dist/app/messages/thread_store.js";
import { Transfers } from "../../target/client-package/dist/app/messages/transfers.js";
import { Source } from "../../target/client-package/dist/app/threads/source.js";
import { OpenThread } from "../../target/client-package/dist/app/threads/thread.js";
import { Clock } from "../../target/client-package/dist/endpoint/time/clock.js";
import { forgetThreads } from "../../target/client-package/dist/endpoint/forget_threads.js";
import { Parts } from "../../target/client-package/dist/endpoint/parts.js";
import { valuesOf } from "../../target/client-package/dist/endpoint/values.js";
import { LIMITS } from "../../target/client-package/dist/rules/limits.js";
import { Log } from "../../target/client-package/dist/rules/log/log.js";
import { Broadcast } from "../../target/client-package/dist/rules/util/broadcast.js";
import { principalOf } from "../../target/client-package/dist/rules/users/principal.js";
import { until } from "../support/until.mjs";
import { UNSIGNED } from "../support/unsigned_messages.mjs";

const [ME, MY_PHONE, LAPTOP, PHONE] = ["agent:me-laptop", "agent:me-phone", "agent:lee-laptop", "agent:lee-phone"];

const userIdOf = (address) => /:(\w+)/.exec(address)[1];

/** One store. Its posts are certified at once, unless `refusals` has an error for their receiver. */
class Store {
  values = new Map();
  histories = new Map();
  keys = new Set();
  inbox = new Map();
  refusals = new Map();
  devices = { "user:me": [MY_PHONE], "user:lee": [LAPTOP, PHONE] };
  tabs = new Set();
  /** By device: the verdict on its posts, and the number of unfinished posts for it. */
  verdicts = {};
  unfinished = {};
  limits = LIMITS;
  certifies = true;

  append(address, author, content) {
    const history = this.histories.get(address) ?? [];
    const [position, hash] = [history.length, `pit_${String(history.length).padStart(43, "0")}`];
    this.histories.set(address, [...history, { position, hash, postId: address + position, author, content }]);
    if (author !== ME)
      this.inbox.set(hash, { id: hash, sequence: position, message: { address, author, hash, content } });
  }

  texts(address) {
    return (this.histories.get(address) ?? []).map(({ content }) => readContent(content).text);
  }

  /** The calls of a store's owner for its values. */
  readValue(key) {
    return this.values.get(key) ?? "";
  }

  listValues(prefix, after, limit) {
    const keys = [...this.values.keys()].filter((key) => key.startsWith(prefix) && key > after);
    return keys
      .sort()
      .slice(0, limit)
      .map((key) => [key, this.values.get(key)]);
  }

  writeValue(key, json, expected, others) {
    const before = this.readValue(key);
    if (expected !== "*" && expected !== before) return [before, before];
    for (const [name, value] of [[key, json], ...JSON.parse(others)])
      this.values[value ? "set" : "delete"](name, value);
    for (const tab of this.tabs) tab.publish({ kind: "value", key });
    return [before, json];
  }

  /** Makes the stored device lists old, as a minute would. */
  ageLists() {
    for (const [key, json] of this.values)
      if (key.startsWith("users/list/")) this.values.set(key, JSON.stringify({ ...JSON.parse(json), askedAt: 0 }));
  }

  /** Opens a tab, which closes at the end of the test. */
  open(context, address = "user:lee") {
    const events = new Broadcast();
    this.tabs.add(events);
    const closed = Promise.withResolvers();
    const values = valuesOf({ call: async (operation, args) => this[operation](...args) });
    const endpoint = {
      address: ME,
      user: "user:me",
      closed: closed.promise,
      limits: this.limits,
      part: (Part) => parts.get(Part),
      signatures: { signStatement: async () => [JSON.stringify(UNSIGNED.card), UNSIGNED.jws] },
      userRegistry: {
        reportedOpen: async () => [{ agent: ME, state: "active", registeredAt: 0, openedAt: 0 }],
        principalOf: (agent) => principalOf(userIdOf(agent)),
        lookUp: async (user) => ({
          userId: userIdOf(user),
          devices: this.devices[user].map((agent) => ({ agent, state: "active", registeredAt: 0 })),
        }),
      },
      log: new Log({}),
      now: Date.now,
      clock: new Clock(),
      state: { connection: { state: "online" }, posts: [], stalls: [], recoveries: [], quotas: [] },
      events: ({ signal } = {}) => events.subscribe([], signal),
      values,
      exemptValues: values,
      conversations: async () =>
        [...this.histories].map(([address, { length }]) => ({
          address,
          posts: length,
          unfinished: this.unfinished[address],
        })),
      invitations: async () => [],
      contacts: async () => [],
      history: (to, { after, limit = Infinity }) => {
        const entries = (this.histories.get(to) ?? []).slice(after, after + limit);
        return Object.assign(Promise.resolve({ entries }), { [Symbol.iterator]: () => entries.values() });
      },
      inbox: ({ from }) =>
        [...this.inbox.values()]
          .filter(({ sequence }) => sequence >= from)
          .map((delivery) => ({ ...delivery, acknowledge: async () => this.inbox.delete(delivery.id) })),
      findSent: async (to, key) => (this.keys.has(to + key) ? { postId: key, isCertified: this.certifies } : undefined),
      sendOnce: async (to, key, content) => {
        if (this.refusals.has(to)) throw this.refusals.get(to);
        if (!this.keys.has(to + key)) this.append(to, ME, content);
        this.keys.add(to + key);
        return {};
      },
    };
    const parts = new Parts(endpoint);
    const source = new Source(endpoint, () => ({
      lookUp: () => undefined,
      own: "user:me",
      partyOf: async (agent) => `user:${userIdOf(agent)}`,
      devicesOf: async (user) =>
        (this.devices[user] ?? []).map((agent) => ({ agent, user, state: "active", isAccepted: true })),
      judge: async (_conversation, { author }) => this.verdicts[author] ?? "ok",
    }));
    endpoint.part(Reader).follow();
    const close = () => (events.end(), closed.resolve());
    context.after(close);
    const opened = new OpenThread(source, address);
    /** Sends, and also waits for the first attempt to deliver the message. */
    const attempt = (text) => opened.send(text).then(() => source.unsent.flush());
    return Object.assign(opened, { attempt, close, endpoint });
  }
}

const OFFLINE = new ConclaveError("network-unavailable", "no network", { retryable: true });
const FULL = new ConclaveError("certification-unavailable", "too many unfinished posts", { retryable: true });
const emptied = (store) =>
  until("the messages to leave", () => ![...store.values.keys()].some((key) => key.startsWith("delivery/entries/")));

test("after a crash, two tabs finish the messages in order: no device is left out, and a later one gets no old message", async (context) => {
  const store = new Store();
  store.refusals.set(PHONE, OFFLINE);
  const tab = store.open(context);
  await Promise.all([tab.attempt("one"), tab.attempt("two")]);
  assert.deepEqual([store.texts(LAPTOP), store.texts(PHONE)], [["one", "two"], []]);
  tab.close();

  store.refusals.clear();
  store.devices["user:lee"].push("agent:lee-new");
  store.ageLists();
  store.open(context);
  await store.open(context).attempt("three");
  await emptied(store);
  for (const device of [LAPTOP, PHONE, MY_PHONE])
    assert.deepEqual(store.texts(device), ["one", "two", "three"], device);
  assert.deepEqual(store.texts("agent:lee-new"), ["three"]);
});

test("a thread without a subscriber neither marks nor shows a message that was forgotten", async (context) => {
  const tab = new Store().open(context);
  await tab.attempt("forgotten");
  await tab.load();
  await forgetThreads(tab.endpoint.values, "user:lee");
  await tab.markRead();
  assert.deepEqual(await tab.endpoint.values.list("threads/records/"), []);
  await tab.attempt("new");
  assert.deepEqual(
    (await tab.load()).rows.map(({ text }) => text),
    ["new"],
  );
});

test("closing cancels the timer of a thread that waits for a member", async (context) => {
  const store = new Store();
  const tab = store.open(context);
  const [timers, now] = [new Set(), Date.now()];
  await tab.attempt("one");
  const startTimer = (callback) => (timers.add(callback), () => timers.delete(callback));
  const clock = new Clock({ now: () => now, monotonic: () => now, startTimer });
  Object.assign(tab.endpoint, { clock, now: () => now });
  const [{ content }] = store.histories.get(LAPTOP);
  tab.endpoint.findSent = async () => undefined;
  tab.endpoint.state.posts.push({
    address: LAPTOP,
    author: ME,
    hash: "pit_one",
    postId: "one",
    stage: "sent",
    content,
  });
  tab.subscribe(() => undefined);
  await tab.load();
  assert.equal(timers.size, 1);
  tab.close();
  await until("no timer", () => timers.size === 0);
});

test("an open tab finishes a transfer that another tab has begun", async (context) => {
  const store = new Store();
  const [first, second] = [store.open(context), store.open(context)];
  await first.attempt("one");
  await second.endpoint.part(Transfers).flush();
  first.endpoint.sendOnce = () => new Promise(() => undefined);
  const [stored] = await first.endpoint.part(ThreadStore).all();
  await first.endpoint.part(Transfers).begin(stored, { device: PHONE, from: "user:lee", post: "asked" }, 0);
  await until("the history", () => readContent(store.histories.get(PHONE).at(-1).content).signal?.kind === "history");
});

test("after a crash, a message that a retired device has does not go to the device that replaced it", async (context) => {
  const store = new Store();
  store.refusals.set(PHONE, OFFLINE).set(MY_PHONE, OFFLINE);
  const tab = store.open(context);
  await tab.attempt("one");
  tab.close();

  store.refusals.clear();
  store.devices["user:lee"] = ["agent:lee-new"];
  store.ageLists();
  store.open(context);
  await emptied(store);
  assert.deepEqual([store.texts(MY_PHONE), store.texts("agent:lee-new")], [["one"], []]);
});

test("a message waits for a full device, and is unsent only while all are full", async (context) => {
  const store = new Store();
  const tab = store.open(context);
  store.refusals.set(PHONE, FULL);
  await tab.attempt("one");
  store.refusals.set(LAPTOP, FULL);
  await tab.attempt("two");
  assert.deepEqual(
    (await tab.load()).rows.map(({ status }) => status),
    ["certified", "waiting"],
  );

  store.devices["user:lee"].push("agent:lee-new");
  store.ageLists();
  await tab.attempt("three");
  assert.deepEqual(store.texts("agent:lee-new"), ["two", "three"]);
  store.refusals.clear();
  store.open(context);
  await emptied(store);
  assert.deepEqual(store.texts(PHONE), ["one", "two", "three"]);
});

test("a device that stays full keeps only the latest messages", async (context) => {
  const store = new Store();
  store.limits = { ...LIMITS, messagesPerDevice: 2 };
  const tab = store.open(context);
  store.refusals.set(PHONE, FULL);
  for (const text of ["one", "two", "three", "four"]) await tab.attempt(text);
  store.refusals.clear();
  store.open(context);
  await emptied(store);
  assert.deepEqual(store.texts(PHONE), ["three", "four"]);
});

test("a message whose post is newer than the endpoint's state is not shown as sent", async (context) => {
  const store = new Store();
  const talk = store.open(context);
  store.certifies = false;
  await talk.attempt("just recorded");
  assert.equal((await talk.load()).rows[0].status, "waiting");
});

test("a thread names a device as left out while it has 640 unfinished posts", async (context) => {
  const store = new Store();
  const tab = store.open(context);
  await tab.attempt("one");
  store.unfinished = { [LAPTOP]: 639, [PHONE]: 640 };
  assert.deepEqual((await tab.load()).leftOut, [PHONE]);
  store.unfinished[PHONE] -= 1;
  assert.deepEqual((await tab.load()).leftOut, []);
});

test("a held or retired device cannot hide a thread behind a page of its own posts", async (context) => {
  for (const verdict of ["unaccepted", "retired"]) {
    const store = new Store();
    store.verdicts[PHONE] = verdict;
    store.append(LAPTOP, LAPTOP, withContext("honest", { at: Date.now(), after: null }));
    for (let count = 0; count < 51; count++)
      store.append(PHONE, PHONE, withContext("noise", { at: Date.now() + 240_000, after: null }));
    assert.equal((await store.open(context).load()).rows[0]?.text, "honest", verdict);
  }
});

test("a message that is refused, at once or after it has waited, is a failed row until it is discarded", async (context) => {
  const store = new Store();
  store.devices["user:me"] = [];
  store.refusals.set("agent:shop", OFFLINE);
  const tab = store.open(context, "agent:shop");
  await tab.attempt("one");
  store.refusals.set("agent:shop", new ConclaveError("unknown-agent", "there is no shop"));
  await tab.attempt("two");
  const { rows } = await tab.load();
  assert.deepEqual(
    rows.map(({ text, status, error }) => [text, status, error]),
    ["one", "two"].map((text) => [text, "failed", "there is no shop"]),
  );
  await assert.rejects(tab.discard(rows[0]), { code: "not-found" }, "the second names the first");
  assert.deepEqual((await tab.load()).rows, rows);
  for (const row of rows.toReversed()) await tab.discard(row);
  assert.deepEqual((await tab.load()).rows, []);
});

test("one thread's waiting messages are limited, and hold up no other thread", async (context) => {
  const store = new Store();
  store.devices["user:kim"] = [];
  const absent = store.open(context, "user:kim");
  for (let count = 0; count < 256; count++) await absent.send("hello");
  await assert.rejects(absent.send("hello"), { code: "certification-unavailable", retryable: true });
  await store.open(context).attempt("one");
  assert.deepEqual(store.texts(LAPTOP), ["one"]);
});

test("marking a page as read covers the older pages, and no post that was not shown", async (context) => {
  const store = new Store();
  const receive = (text) => store.append(LAPTOP, LAPTOP, [{ type: "text", text }]);
  for (let number = 0; number < 60; number++) receive(String(number));
  const tab = store.open(context);
  const page = await tab.load();
  assert.deepEqual([page.rows[0].text, page.rows.length, page.hasOlder, page.unread], ["10", 50, true, 60]);
  receive("not shown yet");
  await tab.load();
  await tab.markRead(page.rows);
  const read = await tab.load();
  assert.deepEqual([read.unread, store.inbox.size, read.rows.at(-1).isUnread], [1, 1, true]);

  await tab.loadOlder();
  const { rows, hasOlder } = tab.get();
  assert.deepEqual([rows.length, hasOlder], [61, false]);
  assert.equal(rows[10], read.rows[0]);
  assert.equal(await tab.load(), tab.get());
});

test("scrolling does not cancel a jump that waits for a slow read", async (context) => {
  const [store, GROUP] = [new Store(), "group:lee-laptop,lee-phone,me-laptop"];
  const talk = store.open(context, GROUP);
  for (let count = 0; count < 130; count++) store.append(GROUP, LAPTOP, [{ type: "text", text: `post ${count}` }]);
  await talk.loadOlder();
  const [isReading, disk] = [Promise.withResolvers(), Promise.withResolvers()];
  const slow = async (...args) => (
    isReading.resolve(), await disk.promise, Store.prototype.listValues.apply(store, args)
  );
  store.listValues = slow;
  const busy = talk.load();
  await isReading.promise;
  const jump = talk.openAt();
  await nextTask();
  const scroll = talk.loadNewer();
  disk.resolve();
  await Promise.all([busy, jump, scroll]);
  assert.equal(talk.get().rows.length, 50);
});

test("a reader goes on without a late or failed answer, and is told when to ask again", async (context) => {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const onChange = context.mock.fn();
  const answers = new LookupCache({ log: new Log({}), clock: new Clock() }, onChange);
  const slow = Promise.withResolvers();
  const waiting = answers.get("slow", () => slow.promise);
  context.mock.timers.tick(3_000);
  assert.equal(await waiting, undefined);
  slow.resolve("late");
  await nextTask();
  assert.deepEqual([await answers.get("slow", assert.fail), onChange.mock.callCount()], ["late", 1]);

  assert.equal(await answers.get("failing", () => Promise.reject(OFFLINE)), undefined);
  assert.equal(await answers.get("failing", assert.fail), undefined);
  context.mock.timers.tick(10_000);
  assert.deepEqual([await answers.get("failing", async () => "again"), onChange.mock.callCount()], ["again", 2]);
});
