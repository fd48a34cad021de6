// Tests the view of a conversation, and the list, on real endpoints. Two endpoints of one name are two tabs of one store.

import assert from "node:assert/strict";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { Shown } from "../../target/agent-package/dist/shown.js";
import {
  addressWith,
  conversation,
  conversations,
  listDevices,
  retireDevice,
} from "../../target/client-package/dist/app.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { DELAYED, Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Relay } from "../support/relay.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;

let deployment;
const folder = temporaryFolder();
const opened = [];
before(
  async () =>
    (deployment = await Deployment.start({
      ...DELAYED,
      shards: 1,
      variables: { ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" },
    })),
);
afterEach(async () => {
  for (const endpoint of opened.splice(0)) await endpoint.close();
});
after(async () => {
  await deployment?.stop();
  folder.remove();
});

async function open(name, options = {}) {
  opened.push(
    await Endpoint.open({ url: deployment.url, name, store: ":memory:", credential: PROGRAM_KEY, ...options }),
  );
  return opened.at(-1);
}

/** Opens one of a user's devices. */
const device = async (user, browser, options) =>
  open(undefined, {
    credential: await loginOf(user),
    store: path.join(folder.path, `${user}-${browser}.db`),
    ...options,
  });

/** Stands for the minute after which a list of devices is looked up again. */
const lookUp = (endpoint, user) => listDevices(endpoint, user, { maxAgeMs: 0 });

/** Holds back an endpoint's timers of a minute or more. The result skips to the end of one, and resolves with its length. */
function holdLongTimers(t, { clock }) {
  const { now, startTimer } = clock;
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

const groupOf = (...members) => `group:${members.map(({ name }) => name).sort()}`;

const withoutLookups = async (url, init) =>
  url.endsWith("/LookupUser") ? new Response(null, { status: 503 }) : fetch(url, init);

/** Subscribes, as a page does. Nothing calls `load`, so a missing notification fails the test. */
function watched(live) {
  const history = [];
  live.subscribe((state) => history.push(state));
  const when = (what, holds) => until(what, () => history.length > 0 && holds(history.at(-1)) && history.at(-1));
  const shows = (...lines) =>
    when(lines.join(), ({ rows }) => rows.map(({ text, status }) => `${text} ${status}`).join() === lines.join());
  return Object.assign(Object.create(live), { history, when, shows });
}

const linesOf = async (endpoint) => (await conversations(endpoint).load()).conversations;

/** Like `watched`, for the lines of the list. */
function watchedList(endpoint) {
  const list = watched(conversations(endpoint));
  const when = async (what, holds) =>
    (await list.when(what, (state) => !state.isLoading && holds(state.conversations))).conversations;
  return { when };
}

test("a post has one row from its send to its certificate, and is read once for all tabs", async () => {
  const alice = await open("alice");
  const bob = await open("bob");
  const bobsTab = await open("bob");
  const writer = watched(conversation(alice, "agent:bob"));
  const reader = watched(conversation(bobsTab, "group:alice"));
  const list = watchedList(bob);
  await Promise.all([writer.send("one"), writer.send("two", { files: [new File(["%PDF"], "order.pdf")] })]);
  await writer.shows("one certified", "two certified");
  const keys = writer.history.map(({ rows }) => rows.map(({ key }) => key));
  for (const [at, earlier] of keys.slice(0, -1).entries())
    assert.deepEqual(keys[at + 1].slice(0, earlier.length), earlier, "no row vanishes or moves");

  const { rows } = await reader.shows("one certified", "two certified");
  assert.equal(await (await bobsTab.download(rows[1].files[0])).text(), "%PDF");
  const [summary] = await list.when("two unread", ([first]) => first?.unread === 2 && first.last.entry);
  assert.deepEqual([summary.address, summary.last.text, summary.isInvitation], ["agent:alice", "two", true]);

  await reader.markRead(rows.slice(0, 1));
  await list.when("one unread", ([{ unread }]) => unread === 1);
  await reader.send("yes to one", { shown: rows.slice(0, 1), replyTo: rows[0] });
  const answer = (await writer.shows("one certified", "two certified", "yes to one certified")).rows[2];
  const { after, replyTo } = readContent(answer.content).context;
  assert.deepEqual([after, replyTo], [rows[0].hash, rows[0].hash]);
  await list.when("the end of the invitation", ([{ isInvitation }]) => !isInvitation);
});

test("a row has the time at which the backend got its post, whatever its date, and whenever it is read or certified", async () => {
  const store = path.join(folder.path, "ida.db");
  const ben = await open("ben");
  const ida = await open("ida", { store });
  const backdated = (text) => withContext(text, { at: Date.now() - 3 * 86_400_000, after: null });
  /** Returns the clock's times before and after. The deployment runs on the same clock. */
  const during = async (work) => [Date.now(), await work().then(Date.now)];
  const first = await during(() => ben.send(ida.address, backdated("one")));
  await ida.close();
  // "three" leaves only as a notice now, and is proposed when Ida is back.
  const later = await during(async () => {
    for (const text of ["two", "three"]) await ben.send(ida.address, backdated(text), { until: "stored" });
    await until("the notices", () => ben.state.posts.filter(({ stage }) => stage !== "recorded").length === 2);
    await ben.settled({ quietMs: 0 });
  });

  // No view is open while the posts arrive.
  const back = await open("ida", { store });
  await until("the certificates", async () => (await back.history(ben.address)).total === 3);
  await back.close();
  const again = await open("ida", { store });
  const { rows } = await watched(conversation(again, ben.address)).shows(
    "one certified",
    "two certified",
    "three certified",
  );
  for (const [index, [start, end]] of [first, later, later].entries()) {
    const { receivedAt, at } = rows[index];
    assert.ok(at < start && start <= receivedAt && receivedAt <= end, `${index}: ${[start, receivedAt, end]}`);
  }

  await again.forget(ben.address);
  assert.deepEqual(await again.arrivals(ben.address, [rows[0].hash]), [0]);
});

test("a notice that was read stays read when it is certified", async () => {
  const carol = await open("carol");
  const dave = await open("dave");
  await carol.send("agent:dave", "hello");
  await dave.close();
  await conversation(carol, "agent:dave").send("call me");
  await carol.settled({ quietMs: 0 });
  await carol.close();

  const back = await open("dave");
  const reader = watched(conversation(back, "agent:carol"));
  await reader.shows("hello certified", "call me sent");
  assert.equal(reader.get().unread, 2);
  await reader.markRead();
  await reader.when("nothing unread", ({ unread }) => unread === 0);
  reader.history.length = 0;
  await open("carol");
  await reader.shows("hello certified", "call me certified");
  assert.ok(reader.history.every(({ unread }) => unread === 0));
  await until("the acknowledgment", async () => (await Array.fromAsync(back.inbox())).length === 0);
});

test("the list is newest first, whatever is marked as read and whatever time a post claims", async () => {
  const nora = await open("nora");
  const vera = await open("vera");
  const tina = await open("tina");
  const pete = await open("pete");
  for (const { address } of [vera, tina, pete]) await nora.accept(address);
  const order = async (endpoint) => (await linesOf(endpoint)).map(({ last }) => last.text);
  const receive = async (from, content, count) => {
    const reader = watched(conversation(nora, from.address));
    await from.send(nora.address, content);
    await reader.when("the post", ({ rows }) => rows.filter(({ entry }) => entry).length === count);
    await linesOf(nora);
    return reader;
  };
  await receive(vera, withContext("from the future", { at: vera.now() + 240_000, after: null }), 1);
  await receive(pete, "plain, unread", 1);
  await (await receive(tina, "plain, read", 1)).markRead();
  assert.deepEqual(await order(nora), ["plain, read", "plain, unread", "from the future"]);

  await nora.send(vera.address, "own and plain");
  await conversation(nora, pete.address).markRead((await conversation(nora, pete.address).load()).rows);
  const expected = ["own and plain", "plain, read", "plain, unread"];
  assert.deepEqual(await order(nora), expected);
  await nora.close();
  assert.deepEqual(await order(await open("nora")), expected);
});

test("a post that is invalid, or for nobody, is refused and leaves no row", async () => {
  const erin = await open("erin");
  const nobody = conversation(erin, "agent:nobody");
  for (const content of ["x".repeat(32_768), [], [{ type: "text" }]])
    await assert.rejects(nobody.send(content), { name: "ConclaveError", code: "content-invalid" });
  await assert.rejects(nobody.send("hello", { file: 1 }), { code: "invalid-options" });
  await assert.rejects(nobody.send("hello"), { code: "unknown-agent", message: /nobody/ });
  assert.deepEqual((await nobody.load()).rows, []);
  assert.deepEqual(await linesOf(erin), []);
});

test("a stranger's invitation can be previewed, accepted and blocked", async () => {
  const frank = await open("frank");
  const grace = await open("grace", { accept: "none" });
  const list = watchedList(grace);
  const reader = watched(conversation(grace, "agent:frank"));
  await conversation(frank, "agent:grace").send("may I?");
  await list.when("the invitation", ([first]) => first?.isInvitation);
  const { invitation } = await reader.when("the preview", ({ invitation }) => invitation?.preview);
  assert.deepEqual(invitation, { from: "agent:frank", isWaiting: true, preview: "may I?" });
  await reader.accept();
  assert.equal((await reader.shows("may I? certified")).invitation, undefined);
  await reader.block();
  await list.when("an empty list", ({ length }) => length === 0);
  await reader.when("the block", ({ isBlocked }) => isBlocked);
  assert.deepEqual((await conversations(grace).load()).blocked, [
    { address: "agent:frank", sharedAddress: "group:frank,grace", member: "agent:frank" },
  ]);
  await reader.accept();
  await reader.when("the end of the block", ({ isBlocked }) => !isBlocked);
  await list.when("the line", ({ length }) => length === 1);
});

test("blocking in a group blocks the stranger who has invited, and nobody else", async () => {
  const pushy = await open("pushy");
  const picky = await open("picky", { accept: "none" });
  await open("third");
  const group = "group:picky,pushy,third";
  await assert.rejects(conversation(picky, group).block(), { code: "invalid-address" });
  await conversation(pushy, group).send("join us");
  const view = watched(conversation(picky, group));
  await view.when("the invitation", ({ invitation }) => invitation);
  await view.block();
  assert.deepEqual(
    (await picky.contacts()).map(({ agent, standing }) => [agent, standing]),
    [["agent:pushy", "blocked"]],
  );
  await view.when("the end of the invitation", ({ invitation }) => !invitation);
});

test("a view says that a stranger's quota is used up, and reads on when it is accepted", async () => {
  const verbose = await open("verbose");
  const thrifty = await open("thrifty", { quotaBytes: { stranger: 60_000 } });
  const reader = watched(conversation(thrifty, "agent:verbose"));
  for (const letter of "abcd") await conversation(verbose, "agent:thrifty").send(letter.repeat(20_000));
  await reader.when("the used-up quota", ({ isFull }) => isFull);
  await reader.accept();
  await reader.when("all posts", ({ isFull, rows }) => !isFull && rows.filter(({ entry }) => entry).length === 4);
});

test("a row gets the signature of a member who comes late, and the view reads nothing for it or for the post", async (t) => {
  const store = path.join(folder.path, "late.db");
  const members = [
    await open("prompt-a"),
    await open("prompt-b"),
    await open("prompt-c"),
    await open("late", { store }),
  ];
  const [author, reader, , late] = members;
  const group = groupOf(...members);
  const view = watched(conversation(reader, group));
  await author.send(group, "one");
  await view.shows("one certified");
  await late.settled();
  await late.close();
  await view.load();
  const reads = ["history", "arrivals", "inbox"].map((method) => t.mock.method(reader, method).mock);
  await author.send(group, "two");
  const before = await view.shows("one certified", "two certified");
  assert.equal(before.rows[1].entry.actionSigners.length, 3);
  await open("late", { store });
  const { rows } = await view.when(
    "the fourth member",
    ({ rows: [, { entry }] }) => entry.actionSigners.length === 4 && entry.durabilitySigners.length === 4,
  );
  assert.deepEqual(
    reads.map((read) => read.callCount()),
    [0, 0, 0],
  );
  assert.deepEqual(rows[1].entry, (await reader.history(group)).entries[1]);
});

test("an open list shows an invitation that was admitted at once, although no post follows", async () => {
  const [clerk, ...agents] = await Promise.all(["v", "w", "x", "y", "z"].map((name) => open(`unposted-${name}`)));
  // No post leaves without the topic's secret, which only the first two members can make. A certificate shows their order.
  await clerk.send(groupOf(clerk, ...agents), "line up");
  const [{ actionSigners }] = (await clerk.history(groupOf(clerk, ...agents))).entries;
  const [first, second, author, reader] = actionSigners.flatMap(({ agent }) =>
    agents.filter(({ address }) => address === agent),
  );
  await reader.settled();
  await Promise.all([first.close(), second.close()]);
  const list = watchedList(reader);
  await list.when("the first group", (lines) => lines.length === 1);
  await author.send(groupOf(...agents), "hello", { until: "stored" });
  const [{ isInvitation, last }] = await list.when("the invitation", (lines) => lines.length === 2);
  assert.deepEqual([isInvitation, last], [true, undefined]);
});

test("a group has one view, however its address is written", async () => {
  const hank = await open("hank");
  const iris = await open("iris");
  await open("jane");
  await conversation(hank, "group:jane,iris").send("hello all");
  await watched(conversation(iris, "group:jane,iris,hank")).shows("hello all certified");
  assert.equal(conversation(hank, "group:iris,jane"), conversation(hank, "group:jane,hank,iris"));
  const [{ address, members }] = await linesOf(iris);
  assert.deepEqual([address, members], ["group:hank,iris,jane", ["agent:hank", "agent:jane"]]);
});

test("`addressWith` takes the device that a user has opened last, and gives every member the same address", async () => {
  const dana = await device("dana", "pc");
  const desk = await device("lee", "desk");
  const tablet = await device("lee", "tablet");
  const chooses = (lee) =>
    until("the report of the opening", async () => (await addressWith(dana, ["user:lee"])) === groupOf(dana, lee));
  await chooses(tablet);
  await desk.close();
  const back = await device("lee", "desk");
  await chooses(back);
  const address = await addressWith(dana, ["user:dana", "user:lee", "user:lee"]);
  assert.equal(await addressWith(back, ["user:lee", "user:dana"]), address);
  assert.equal(await addressWith(dana, [tablet.address, "agent:clerk"]), groupOf(dana, tablet, { name: "clerk" }));
  assert.deepEqual(await dana.conversations(), [], "it is only a lookup");

  await conversation(dana, address).send("lunch?");
  const reader = watched(conversation(back, address));
  const { rows, members } = await reader.shows("lunch? certified");
  assert.equal(rows[0].from, "user:dana");
  assert.deepEqual(members.map(({ user }) => user).sort(), ["user:dana", "user:lee"]);
  const [line] = await linesOf(back);
  assert.deepEqual([line.address, line.sharedAddress, line.members], [dana.address, address, ["user:dana"]]);
  assert.deepEqual(await linesOf(tablet), []);
});

test("`addressWith` names a user without a device, and refuses too few and too many members", async () => {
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
    [many, "invalid-address", /not 33/],
    [["kim"], "invalid-address", /"kim"/],
  ])
    await assert.rejects(addressWith(kim, members), { name: "ConclaveError", code, message });
});

test("a phone that opens its laptop's link is no member, and begins no group", async () => {
  const laptop = await device("sam", "laptop");
  const other = await device("tom", "pc");
  const link = await addressWith(laptop, ["user:tom"]);
  await conversation(laptop, link).send("from the laptop");
  const phone = await device("sam", "phone");
  const view = conversation(phone, link);
  const refusal = { code: "not-a-member", message: new RegExp(laptop.name) };
  await assert.rejects(view.send("from the phone"), refusal);
  await assert.rejects(view.accept(), refusal);
  await assert.rejects(view.export(), refusal);
  const { error, isLoading, rows } = await view.load();
  assert.deepEqual([error.code, isLoading, rows], ["not-a-member", false, []]);
  await assert.rejects(conversation(phone, laptop.address).send("to myself"), { code: "invalid-address" });
  assert.deepEqual([await phone.conversations(), await phone.contacts()], [[], []]);

  // `Endpoint.send` keeps the specification's rule.
  await phone.send(link, "all three");
  await watched(conversation(phone, groupOf(laptop, other, phone))).shows("all three certified");
  assert.equal((await view.load()).error.code, "not-a-member");
});

test("a device knows its user's other devices by their cards, while no user can be looked up", async () => {
  const laptop = await device("val", "laptop");
  const other = await device("wes", "pc");
  const phone = await device("val", "phone", { fetch: withoutLookups });
  await assert.rejects(conversation(phone, groupOf(laptop, other)).send("hello"), { code: "not-a-member" });
  await assert.rejects(conversation(phone, groupOf(laptop, phone)).send("hello"), { code: "invalid-address" });
  assert.deepEqual(await phone.conversations(), []);
});

test("a new device's posts are held until it is accepted, and a retired device's later post is marked", async () => {
  const bank = await open("bank", { newDevices: "ask" });
  const laptop = await device("max", "laptop");
  await conversation(laptop, "agent:bank").send("first");
  await watched(conversation(bank, laptop.address)).shows("first certified");

  const phone = await device("max", "phone");
  await phone.send("agent:bank", "it is me");
  const reader = watched(conversation(bank, phone.address));
  const held = await reader.when("the new device", ({ members }) => members[1]?.user);
  assert.deepEqual([held.rows, held.unread, held.members[1].device], [[], 0, "unaccepted"]);
  await reader.acceptDevice(phone.address);
  assert.equal((await reader.shows("it is me certified")).unread, 1);
  await bank.close();

  // Nobody looks at the conversation while this post comes, so it is not known to be from before the retirement.
  const back = await open("bank", { newDevices: "ask" });
  await laptop.send("agent:bank", "later");
  await retireDevice(phone, laptop.address);
  await lookUp(back, "user:max");
  const { rows } = await watched(conversation(back, laptop.address)).shows("first certified", "later certified");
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

test("a view names the member that it waits for, and fails the post when that device is retired", async () => {
  const nia = await device("nia", "pc");
  const ola = await device("ola", "pc");
  const lost = await device("pat", "lost");
  const talk = watched(conversation(nia, groupOf(nia, ola, lost)));
  await talk.send("one");
  assert.equal((await talk.shows("one certified")).isEnded, false);
  const list = watchedList(nia);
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
  assert.equal(await addressWith(nia, ["user:ola", "user:pat"]), groupOf(nia, ola, next));
});

test("an open view learns of a retirement by itself: ever later while it is quiet, and a minute after a post", async (t) => {
  const tess = await device("tess", "pc");
  const skip = holdLongTimers(t, tess);
  const [first, second] = await Promise.all([device("ugo", "first"), device("ugo", "second")]);
  const quiet = watched(conversation(tess, first.address));
  await quiet.send("one");
  await quiet.shows("one certified");
  const minutes = [];
  while (minutes.length < 14) minutes.push((await skip()) / MINUTE_MS);
  assert.deepEqual(minutes, [1, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1440, 1440]);
  // The view's last lookup must not see the retirement, so another one queues behind it.
  await lookUp(tess, first.user);
  await retireDevice(first);
  await skip();
  await quiet.when("the end", ({ isEnded }) => isEnded);

  const talk = watched(conversation(tess, second.address));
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

test("a post to a group whose quorum is retired is refused straight after the view opens", async () => {
  const quinn = await device("quinn", "pc");
  const ray = await device("ray", "pc");
  const sue = await device("sue", "pc");
  const address = await addressWith(quinn, [ray.user, sue.user]);
  await conversation(quinn, address).send("one");
  await until("the post", async () => (await quinn.history(address)).total === 1);
  await retireDevice(sue);
  const refusal = { code: "certification-unavailable", retryable: false, message: /user:sue is retired/ };
  await assert.rejects(conversation(quinn, address).send("two"), refusal);
  await assert.rejects(conversation(ray, address).send("", { files: [new Blob(["x"])] }), refusal);
  await assert.rejects(conversation(sue, address).send("three"), { code: "device-retired" });
  for (const member of [quinn, ray]) assert.equal((await member.conversations())[0].unfinished, 0);
});

test("a view that was opened offline looks its members up before its first post on the next connection", async (t) => {
  const link = await Relay.start(deployment.url);
  t.after(() => link.stop());
  const first = await device("abe", "pc", { url: link.url });
  const other = await device("bea", "pc");
  await conversation(first, other.address).send("hello");
  await watched(conversation(first, other.address)).shows("hello certified");
  await first.close();
  await retireDevice(other);

  let isCut = true;
  const cutFetch = (url, init) => (isCut ? Promise.reject(new TypeError("no network")) : fetch(url, init));
  const release = link.hold();
  const back = await device("abe", "pc", { url: link.url, user: first.user, fetch: cutFetch });
  const view = watched(conversation(back, other.address));
  assert.equal((await view.shows("hello certified")).isEnded, false);
  isCut = false;
  release();
  await until("the connection", () => back.state.connection.state === "online");
  await assert.rejects(view.send("still there?"), { code: "certification-unavailable" });
});

test("a sign-out waits until the stored posts have left, and the other member sees that they have failed", async () => {
  let unsent;
  const watchingFetch = (url, init) => {
    if (url.endsWith("/RetireDevice")) unsent = leaver.state.posts.filter(({ stage }) => stage === "recorded");
    return fetch(url, init);
  };
  const leaver = await device("xia", "pc", { fetch: watchingFetch });
  const first = await device("yan", "pc");
  await leaver.send(first.address, "hello");
  await first.close();
  await Promise.all([conversation(leaver, first.address).send("goodbye"), retireDevice(leaver)]);
  assert.deepEqual(unsent, []);
  const reader = watched(conversation(await device("yan", "pc"), leaver.address));
  await reader.when("the last post", ({ rows }) => rows[1]?.text === "goodbye" && rows[1].status === "failed");
});

test("a post has the deployment's time, whenever the local clock is set, and in every tab", async (t) => {
  const { now } = Date;
  let aheadMs = 2 * HOUR_MS;
  t.mock.method(Date, "now", () => now() + aheadMs);
  const { address } = await open("timekeeper");
  const tabs = [await device("tia", "pc"), await device("tia", "pc")];
  await tabs[0].send(address, "hello");
  for (const hours of [0, 2, -72, 0]) {
    aheadMs = hours * HOUR_MS;
    for (const tab of tabs.toReversed()) {
      const view = conversation(tab, address);
      const { hash } = await view.send(`${hours}`);
      const { at } = (await view.load()).rows.find((row) => row.hash === hash);
      assert.equal(Math.round(Math.abs(at - now()) / HOUR_MS), 0, `${hours} hours ahead`);
    }
  }
});

test("a post of `conclave-agent` has the deployment's time just after the local clock was set ahead", async (t) => {
  const { address } = await open("punctual");
  const author = await open("early");
  await author.send(address, "hello");
  const { now } = Date;
  t.mock.method(Date, "now", () => now() + 2 * HOUR_MS);
  const { context } = readContent(await new Shown().withContext(author, address, [{ type: "text", text: "again" }]));
  assert.equal(Math.round(Math.abs(context.at - now()) / HOUR_MS), 0);
});

test("a reply that was written after the last row gives a green export, whose lines are the rows", async () => {
  const ann = await open("ann");
  const ben = await open("ben");
  const asker = watched(conversation(ann, ben.address));
  const answerer = watched(conversation(ben, ann.address));
  await asker.send("5 million?");
  await answerer.shows("5 million? certified");
  await answerer.send("yes");
  const { rows } = await asker.shows("5 million? certified", "yes certified");
  const { verdict, messages } = await checkExport(await asker.export(), { key: await ann.registryKey() });
  assert.equal(verdict, "verified");
  assert.deepEqual(
    messages.map(({ parts }) => parts.map(({ text }) => text)),
    rows.map(({ text }) => [text]),
  );
});

test("a forgotten conversation leaves the view, the list and the values", async () => {
  const keeper = await open("keeper");
  const other = await open("other");
  const view = watched(conversation(keeper, other.address));
  const list = watchedList(keeper);
  await other.send(keeper.address, "forget me");
  await view.shows("forget me certified");
  await list.when("the line", ([first]) => first?.last?.entry);
  await keeper.forget(other.address);
  await view.when("no rows", ({ rows, unread }) => rows.length === 0 && unread === 0);
  await list.when("no line", ({ length }) => length === 0);
  assert.deepEqual(await keeper.values.list("conversations/"), []);
});
