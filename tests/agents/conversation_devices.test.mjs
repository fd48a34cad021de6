// Tests views whose members are users' devices: device selection, new devices and retired devices.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addressWith, conversation, listDevices, retireDevice } from "../../target/client-package/dist/app.js";
import { Relay } from "../support/relay.mjs";
import { until } from "../support/until.mjs";
import { groupAddress, loadSummaries, viewSuite, watchView, watchList } from "../support/views.mjs";
import { internalsOf } from "../support/internals.mjs";

const MINUTE_MS = 60_000;

const { open, device, url } = viewSuite();

/** Refreshes a user's device list immediately, instead of waiting a minute for the cached list to expire. */
const lookUp = (endpoint, user) => listDevices(endpoint, user, { maxAgeMs: 0 });

/**
 * Intercepts an endpoint's timers of a minute or more. Returns a function that advances the clock, fires one such timer
 * and resolves with its duration in milliseconds.
 */
function holdLongTimers(t, endpoint) {
  const { client, clock } = internalsOf(endpoint);
  const { now, startTimer } = clock;
  const { call } = client;
  // The store owner has its own clock, by which the stored device lists would still be fresh.
  t.mock.method(client, "call", (operation, args, signal) =>
    call(operation, operation === "lookUpMembers" ? [args[0], 0] : args, signal),
  );
  const held = new Set();
  let skippedMs = 0;
  t.mock.method(clock, "now", () => now() + skippedMs);
  t.mock.method(clock, "monotonic", () => skippedMs);
  t.mock.method(clock, "startTimer", (run, ms) => {
    if (ms < MINUTE_MS) return startTimer(run, ms);
    const timer = { run, ms };
    held.add(timer);
    return () => held.delete(timer);
  });
  return () =>
    until("a long timer", () => {
      const [timer] = held;
      if (!held.delete(timer)) return false;
      skippedMs += timer.ms;
      timer.run();
      return timer.ms;
    });
}

const withoutLookups = async (url, init) =>
  url.endsWith("/LookupUser") ? new Response(null, { status: 503 }) : fetch(url, init);

test("`addressWith` picks a user's most recently used device, and gives every member the same address", async () => {
  const dana = await device("dana", "pc");
  const desk = await device("lee", "desk");
  const tablet = await device("lee", "tablet");
  const chooses = (lee) =>
    until("the report of the opening", async () => (await addressWith(dana, ["user:lee"])) === groupAddress(dana, lee));
  await chooses(tablet);
  await desk.close();
  const back = await device("lee", "desk");
  await chooses(back);
  const address = await addressWith(dana, ["user:dana", "user:lee", "user:lee"]);
  assert.equal(await addressWith(back, ["user:lee", "user:dana"]), address);
  assert.equal(await addressWith(dana, [tablet.address, "agent:clerk"]), groupAddress(dana, tablet, { name: "clerk" }));
  assert.deepEqual(await dana.conversations(), [], "it is only a lookup");

  await conversation(dana, address).send("lunch?");
  const reader = watchView(conversation(back, address));
  const { rows, members } = await reader.shows("lunch? certified");
  assert.equal(rows[0].from, "user:dana");
  assert.deepEqual(members.map(({ user }) => user).sort(), ["user:dana", "user:lee"]);
  const [line] = await loadSummaries(back);
  assert.deepEqual([line.address, line.sharedAddress, line.members], [dana.address, address, ["user:dana"]]);
  assert.deepEqual(await loadSummaries(tablet), []);
});

test("`addressWith` switches back to a device that posts after the user opened another one", async (t) => {
  const ben = await device("ben", "pc");
  const laptop = await device("ann", "laptop");
  await laptop.send(ben.address, "good morning");
  const phone = await device("ann", "phone");
  const chooses = (ann) =>
    until("the report", async () => (await addressWith(ben, ["user:ann"])) === groupAddress(ben, ann));
  await chooses(phone);
  await phone.close();
  await laptop.send(ben.address, "within the minute");
  const { now } = Date;
  t.mock.method(Date, "now", () => now() + MINUTE_MS);
  await laptop.send(ben.address, "a minute later");
  await chooses(laptop);
});

test("`addressWith` rejects a user without an active device, and too few or too many members", async () => {
  const kim = await device("kim", "pc");
  const phone = await device("kim", "phone");
  const gone = await device("gone", "pc");
  await retireDevice(gone);
  const many = Array.from({ length: 32 }, (_, at) => `user:${at}`);
  for (const [members, code, message] of [
    [["user:kim", "user:never"], "unknown-agent", /user:never has never opened the app/],
    [["user:gone"], "unknown-agent", /user:gone has only devices that are retired/],
    [["user:kim"], "invalid-address", /besides yourself/],
    [[phone.address], "invalid-address", /besides the devices of user:kim/],
    [many, "invalid-address", /got 33/],
    [["kim"], "invalid-address", /"kim"/],
  ])
    await assert.rejects(addressWith(kim, members), { name: "ConclaveError", code, message });
});

test("a view rejects with `not-a-member` for the address of a conversation on the user's other device", async () => {
  const laptop = await device("sam", "laptop");
  const other = await device("tom", "pc");
  const link = await addressWith(laptop, ["user:tom"]);
  await conversation(laptop, link).send("from the laptop");
  const phone = await device("sam", "phone");
  const view = conversation(phone, link);
  const rejection = { code: "not-a-member", message: new RegExp(laptop.name) };
  await assert.rejects(view.send("from the phone"), rejection);
  await assert.rejects(view.accept(), rejection);
  await assert.rejects(view.export(), rejection);
  const { error, isLoading, rows } = await view.load();
  assert.deepEqual([error.code, isLoading, rows], ["not-a-member", false, []]);
  await assert.rejects(conversation(phone, laptop.address).send("to myself"), { code: "invalid-address" });
  assert.deepEqual([await phone.conversations(), await phone.contacts()], [[], []]);

  // Unlike a view, `Endpoint.send` follows the specification and adds the sender to the group.
  await phone.send(link, "all three");
  await watchView(conversation(phone, groupAddress(laptop, other, phone))).shows("all three certified");
  assert.equal((await view.load()).error.code, "not-a-member");
});

test("a device recognizes its user's other devices from their agent cards when user lookups fail", async () => {
  const laptop = await device("val", "laptop");
  const other = await device("wes", "pc");
  const phone = await device("val", "phone", { fetch: withoutLookups });
  await assert.rejects(conversation(phone, groupAddress(laptop, other)).send("hello"), { code: "not-a-member" });
  await assert.rejects(conversation(phone, groupAddress(laptop, phone)).send("hello"), { code: "invalid-address" });
  assert.deepEqual(await phone.conversations(), []);
});

test("a new device's posts are hidden until it is accepted, and a retired device's new post is marked", async () => {
  const bank = await open("bank", { newDevices: "ask" });
  const laptop = await device("max", "laptop");
  await conversation(laptop, "agent:bank").send("first");
  await watchView(conversation(bank, laptop.address)).shows("first certified");

  const phone = await device("max", "phone");
  await phone.send("agent:bank", "it is me");
  const reader = watchView(conversation(bank, phone.address));
  const held = await reader.when("the new device", ({ members }) => members[1]?.user);
  assert.deepEqual([held.rows, held.unread, held.members[1].device], [[], 0, "unaccepted"]);
  await reader.acceptDevice(phone.address);
  assert.equal((await reader.shows("it is me certified")).unread, 1);
  await bank.close();

  // No view is open when the next post arrives, so nothing records that the post was sent before its device was
  // retired.
  const back = await open("bank", { newDevices: "ask" });
  await laptop.send("agent:bank", "later");
  await retireDevice(phone, laptop.address);
  await lookUp(back, "user:max");
  const { rows } = await watchView(conversation(back, laptop.address)).shows("first certified", "later certified");
  assert.deepEqual([rows[0].isRetired, rows[1].isRetired], [false, true]);
});

test("with `newDevices: ask`, a device's post in a group stays hidden while its user cannot be looked up", async () => {
  const wary = await open("wary", { newDevices: "ask", fetch: withoutLookups });
  const host = await open("host");
  const unknown = await device("uma", "laptop");
  await host.send(`group:wary,${unknown.name}`, "welcome");
  await unknown.send("group:host,wary", "it is me");
  const group = `group:host,${unknown.name}`;
  await until("both posts", async () => (await wary.history(group)).total === 2);
  const { rows, unread } = await conversation(wary, group).load();
  assert.deepEqual([rows.map(({ text }) => text), unread], [["welcome"], 1]);
});

test("a view reports which member it is waiting for, and fails the post when that device is retired", async () => {
  const nia = await device("nia", "pc");
  const ola = await device("ola", "pc");
  const lost = await device("pat", "lost");
  const talk = watchView(conversation(nia, groupAddress(nia, ola, lost)));
  await talk.send("one");
  assert.equal((await talk.shows("one certified")).isEnded, false);
  const list = watchList(nia);
  await list.when("the line", ([line]) => line?.isEnded === false);
  await lost.close();
  await talk.send("two");
  const awaited = ({ members }) => members.flatMap(({ user, isAwaited }) => (isAwaited ? [user] : []));
  await talk.when("the absent member", (snapshot) => awaited(snapshot).join() === "user:pat");

  const next = await device("pat", "next");
  await retireDevice(next, lost.address);
  await lookUp(nia, next.user);
  const ended = await talk.shows("one certified", "two failed");
  assert.deepEqual([ended.isEnded, awaited(ended)], [true, []]);
  assert.match(ended.rows[1].error, /user:pat is retired/);
  await list.when("the end", ([line]) => line.isEnded);
  assert.equal(await addressWith(nia, ["user:ola", "user:pat"]), groupAddress(nia, ola, next));
});

test("an open view polls for retired devices with exponential backoff, which a new post resets", async (t) => {
  const tess = await device("tess", "pc");
  const skip = holdLongTimers(t, tess);
  const [first, second] = await Promise.all([device("ugo", "first"), device("ugo", "second")]);
  const quiet = watchView(conversation(tess, first.address));
  await quiet.send("one");
  await quiet.shows("one certified");
  const minutes = [];
  while (minutes.length < 14) minutes.push((await skip()) / MINUTE_MS);
  assert.deepEqual(minutes, [1, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1440, 1440]);
  // Queue another lookup behind the view's last one, so that the view's lookup finishes before the retirement.
  await lookUp(tess, first.user);
  await retireDevice(first);
  await skip();
  await quiet.when("the end", ({ isEnded }) => isEnded);

  const talk = watchView(conversation(tess, second.address));
  await talk.send("one");
  await talk.shows("one certified");
  for (const _ of [1, 1, 2]) await skip();
  await second.close();
  await talk.send("two");
  await talk.when("the wait", ({ members }) => members.some(({ isAwaited }) => isAwaited));
  await retireDevice(await device("ugo", "third"), second.address);
  assert.equal(await skip(), MINUTE_MS);
  assert.equal((await talk.shows("one certified", "two failed")).isEnded, true);
});

test("a newly opened view rejects a post if a retired device makes a quorum impossible", async () => {
  const quinn = await device("quinn", "pc");
  const ray = await device("ray", "pc");
  const sue = await device("sue", "pc");
  const address = await addressWith(quinn, [ray.user, sue.user]);
  await conversation(quinn, address).send("one");
  await until("the post", async () => (await quinn.history(address)).total === 1);
  await retireDevice(sue);
  const rejection = { code: "certification-unavailable", retryable: false, message: /user:sue is retired/ };
  await assert.rejects(conversation(quinn, address).send("two"), rejection);
  await assert.rejects(conversation(ray, address).send("", { files: [new Blob(["x"])] }), rejection);
  await assert.rejects(conversation(sue, address).send("three"), { code: "device-retired" });
  for (const member of [quinn, ray]) assert.equal((await member.conversations())[0].unfinished, 0);
});

test("a view opened offline checks for retired members before its first post after connecting", async (t) => {
  const link = await Relay.start(url());
  t.after(() => link.stop());
  const first = await device("abe", "pc", { url: link.url });
  const other = await device("bea", "pc");
  await conversation(first, other.address).send("hello");
  await watchView(conversation(first, other.address)).shows("hello certified");
  await first.close();
  await retireDevice(other);

  let isCut = true;
  const cutFetch = (url, init) => (isCut ? Promise.reject(new TypeError("no network")) : fetch(url, init));
  const release = link.hold();
  const back = await device("abe", "pc", { url: link.url, user: first.user, fetch: cutFetch });
  const view = watchView(conversation(back, other.address));
  assert.equal((await view.shows("hello certified")).isEnded, false);
  isCut = false;
  release();
  await until("the connection", () => back.state.connection.state === "online");
  await assert.rejects(view.send("still there?"), { code: "certification-unavailable" });
});

test("a reply is marked as crossed if an unaccepted device's hidden post precedes the loaded page", async () => {
  const fund = await open("fund", { newDevices: "ask" });
  internalsOf(fund).limits = { ...internalsOf(fund).limits, rowsPerPage: 2 };
  const laptop = await device("ivo", "laptop");
  await lookUp(fund, "user:ivo");
  const phone = await device("ivo", "phone");
  const group = groupAddress(fund, laptop, phone);
  await phone.send(group, "All prices are in cents");
  for (const text of ["I offer 500", "Do you accept?"]) await laptop.send(group, text);
  await until("the last post", async () => (await fund.history(group)).total === 3);
  const reader = watchView(conversation(fund, group));
  const { rows } = await reader.shows("I offer 500 certified", "Do you accept? certified");
  await reader.send("Yes");
  const answered = await reader.when("her yes", ({ rows }) => rows.at(-1).mine);
  // The mark refers only to loaded posts, which do not include the hidden one.
  assert.deepEqual(
    [rows[0].followsGap, answered.rows.at(-1).marks],
    [true, [{ kind: "crossed", isWarning: false, first: 2, last: 3 }]],
  );
});

test("a group of four reports a member who has moved while no post waits, until the old device returns", async (t) => {
  const [ann, ben, cem, laptop] = await Promise.all(
    ["ann", "ben", "cem", "dan"].map((user) => device(`4${user}`, "pc")),
  );
  const group = groupAddress(ann, ben, cem, laptop);
  const view = watchView(conversation(ann, group));
  await view.send("hello");
  await view.shows("hello certified");
  await laptop.close();
  const phone = await device("4dan", "phone");
  await lookUp(ann, phone.user);
  await view.send("where is Dan?");
  await view.shows("hello certified", "where is Dan? certified");
  const movesIn = ({ members }) => members.flatMap(({ agent, movedTo }) => (movedTo ? [agent, movedTo.agent] : []));
  assert.deepEqual(view.history.flatMap(movesIn), []);

  const { now } = ann;
  t.mock.method(ann, "now", () => now.call(ann) + 61 * MINUTE_MS);
  const lookups = t.mock.method(internalsOf(ann).userRegistry, "lookUp").mock;
  assert.deepEqual([movesIn(await view.load()), lookups.callCount()], [[laptop.address, phone.address], 0]);

  await device("4dan", "pc");
  await view.when("the laptop's late signature", (snapshot) => movesIn(snapshot).length === 0);
  assert.equal((await listDevices(ann, phone.user)).find(({ isLastUsed }) => isLastUsed).agent, phone.address);
});
