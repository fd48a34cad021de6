// Tests `@conclave/client/app` on real endpoints. Two endpoints of one name are two tabs of one store.

import assert from "node:assert/strict";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { listDevices, retireDevice, thread, threads } from "../../target/client-package/dist/app.js";
import { DELAYED, Deployment, temporaryFolder } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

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

/** Subscribes, as a page does. Nothing calls `load`, so a missing notification fails the test. */
function watched(live) {
  const history = [];
  live.subscribe((state) => state && history.push(state));
  const when = (what, holds) => until(what, () => history.length > 0 && holds(history.at(-1)) && history.at(-1));
  const shows = (...lines) =>
    when(lines.join(), ({ rows }) => rows.map(({ text, status }) => `${text} ${status}`).join() === lines.join());
  return Object.assign(Object.create(live), { history, when, shows });
}

test("a message has one row from its send to its certificate, and is read once for all tabs", async () => {
  const [alice, bob, bobsTab] = [await open("alice"), await open("bob"), await open("bob")];
  const [writer, reader] = [watched(thread(alice, "agent:bob")), watched(thread(bobsTab, "group:alice"))];
  const list = watched(threads(bob));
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

test("a notice that was read stays read when it is certified", async () => {
  const [carol, dave] = [await open("carol"), await open("dave")];
  await carol.send("agent:dave", "hello");
  await dave.close();
  await thread(carol, "agent:dave").send("call me");
  await carol.settled({ quietMs: 0 });
  await carol.close();

  const back = await open("dave");
  const reader = watched(thread(back, "agent:carol"));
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
  const [nora, vera, tina, pete] = [await open("nora"), await open("vera"), await open("tina"), await open("pete")];
  for (const { address } of [vera, tina, pete]) await nora.accept(address);
  const order = async (endpoint) => (await threads(endpoint).load()).map(({ last }) => last.text);
  /** Nobody watches the list meanwhile, as on a phone that shows one thread. */
  const receive = async (from, content, count) => {
    const reader = watched(thread(nora, from.address));
    await from.send(nora.address, content);
    await reader.when("the post", ({ rows }) => rows.filter(({ entry }) => entry).length === count);
    return reader;
  };
  await receive(vera, withContext("from the future", { at: vera.now() + 240_000, after: null }), 1);
  await receive(pete, "plain, unread", 1);
  await (await receive(tina, "plain, read", 1)).markRead();
  assert.deepEqual(await order(nora), ["plain, read", "plain, unread", "from the future"]);

  await nora.send(vera.address, "own and plain");
  await thread(nora, pete.address).markRead((await thread(nora, pete.address).load()).rows);
  const expected = ["own and plain", "plain, read", "plain, unread"];
  assert.deepEqual(await order(nora), expected);
  await nora.close();
  assert.deepEqual(await order(await open("nora")), expected);
});

test("an invalid message leaves no row, and one that the deployment refuses is a failed row", async () => {
  const erin = await open("erin");
  const nobody = watched(thread(erin, "agent:nobody"));
  for (const content of ["x".repeat(32_700), [], [{ type: "text" }]])
    await assert.rejects(nobody.send(content), { name: "ConclaveError", code: "content-invalid" });
  await assert.rejects(nobody.send("hello", { file: 1 }), { code: "invalid-options" });
  assert.deepEqual((await nobody.load()).rows, []);
  await nobody.send("hello");
  await nobody.discard((await nobody.shows("hello failed")).rows[0]);
  assert.deepEqual(await threads(erin).load(), []);
});

test("a stranger's invitation can be previewed, accepted and blocked", async () => {
  const [frank, grace] = [await open("frank"), await open("grace", { accept: "none" })];
  const [list, reader] = [watched(threads(grace)), watched(thread(grace, "agent:frank"))];
  await thread(frank, "agent:grace").send("may I?");
  await list.when("the invitation", ([first]) => first?.isInvitation);
  const { invitation } = await reader.when("the preview", ({ invitation }) => invitation?.preview);
  assert.deepEqual(invitation, { from: "agent:frank", isWaiting: true, preview: "may I?" });
  await reader.accept();
  assert.equal((await reader.shows("may I? certified")).invitation, undefined);
  await reader.block();
  await list.when("an empty list", ({ length }) => length === 0);
  await reader.when("the block", ({ isBlocked }) => isBlocked);
});

test("a thread says that a stranger's quota is used up, and reads on when it is accepted", async () => {
  const [verbose, thrifty] = [await open("verbose"), await open("thrifty", { quotaBytes: { stranger: 60_000 } })];
  const reader = watched(thread(thrifty, "agent:verbose"));
  for (const letter of "abcd") await thread(verbose, "agent:thrifty").send(letter.repeat(20_000));
  await reader.when("the used-up quota", ({ isFull }) => isFull);
  await reader.accept();
  await reader.when("all posts", ({ isFull, rows }) => !isFull && rows.filter(({ entry }) => entry).length === 4);
});

test("a group has one thread, however its address is written", async () => {
  const [hank, iris] = [await open("hank"), await open("iris"), await open("jane")];
  await thread(hank, "group:jane,iris").send("hello all");
  await watched(thread(iris, "group:jane,iris,hank")).shows("hello all certified");
  const [{ address, members }] = await threads(iris).load();
  assert.deepEqual([address, members], ["group:hank,iris,jane", ["agent:hank", "agent:jane"]]);
});

test("a message waits through a restart for a user who has never opened the app", async () => {
  const shop = await open("shop");
  await thread(shop, "user:kim").send("welcome");
  assert.deepEqual((await thread(shop, "user:kim").load()).waitingFor, ["user:kim"]);
  await shop.close();

  const writer = watched(thread(await open("shop"), "user:kim"));
  await writer.shows("welcome waiting");
  const kim = await device("kim", "laptop");
  await writer.shows("welcome certified");
  await watched(thread(kim, "agent:shop")).shows("welcome certified");
});

test("a message reaches every device of both users, and is one row on each", async () => {
  const [laptop, phone] = [await device("dana", "laptop"), await device("dana", "phone")];
  const [desk, tablet] = [await device("lee", "desk"), await device("lee", "tablet")];
  const isMessage = ({ content }) => readContent(content).message !== undefined;
  const writer = watched(thread(laptop, "user:lee"));
  await writer.send("lunch?");
  await writer.shows("lunch? certified");
  for (const reader of [desk, tablet]) await watched(thread(reader, "user:dana")).shows("lunch? certified");
  const [own, ...others] = await watched(threads(phone)).when("the message", ([first]) => first?.last);
  assert.deepEqual([own.address, own.last.mine, own.last.status, own.unread], ["user:lee", true, "sent", 0]);
  assert.deepEqual(others, []);
  await until("its certified post", async () => (await phone.history(laptop.address)).entries.some(isMessage));
  await until("the acknowledgment", async () => (await Array.fromAsync(phone.inbox())).length === 0);
});

test("a new device is announced, and is held until it is accepted; a retired device's later post is marked", async () => {
  const [bank, laptop] = [await open("bank", { newDevices: "ask" }), await device("max", "laptop")];
  const reader = watched(thread(bank, "user:max"));
  await thread(laptop, "agent:bank").send("first");
  await reader.shows("first certified");

  const phone = await device("max", "phone");
  await phone.send("agent:bank", "it is me");
  await reader.when("the news", ({ rows }) => rows.some(({ text }) => text === "max signed in on a new device"));
  const held = await reader.load();
  assert.deepEqual([held.rows.length, held.unread, held.heldDevices], [2, 1, [phone.address]]);
  await reader.acceptDevice(phone.address);
  await reader.when("the held post", ({ rows, unread }) => rows.length === 3 && unread === 2);
  await bank.close();

  // Nobody looks at the thread while this post comes, so it is not known to be from before the retirement.
  const back = await open("bank", { newDevices: "ask" });
  await laptop.send("agent:bank", "later");
  await retireDevice(phone, laptop.address);
  await lookUp(back, "user:max");
  await watched(thread(back, "user:max")).when("only the later post to be marked", ({ rows }) => {
    const marked = rows.filter(({ isRetired }) => isRetired);
    return rows.length === 4 && marked.length === 1 && marked[0].text === "later" && marked[0].entry;
  });
});

test("with `newDevices: ask`, a device's post in a group stays hidden while its user cannot be looked up", async () => {
  const failing = async (url, init) =>
    url.endsWith("/LookupUser") ? new Response(null, { status: 503 }) : fetch(url, init);
  const wary = await open("wary", { newDevices: "ask", fetch: failing });
  const [host, unknown] = [await open("host"), await device("uma", "laptop")];
  await host.send(`group:wary,${unknown.name}`, "welcome");
  await unknown.send("group:host,wary", "it is me");
  const group = `group:host,${unknown.name}`;
  await until("both posts", async () => (await wary.history(group)).total === 2);
  const { rows, unread } = await thread(wary, group).load();
  assert.deepEqual([rows.map(({ text }) => text), unread], [["welcome"], 1]);
});

test("a group ends when a retired member leaves no quorum, and names the group of the present devices", async () => {
  const [nia, ola, lost] = [await device("nia", "pc"), await device("ola", "pc"), await device("pat", "lost")];
  const groupOf = (...members) => `group:${members.map(({ name }) => name).sort()}`;
  const talk = watched(thread(nia, groupOf(nia, ola, lost)));
  await talk.send("one");
  assert.equal((await talk.shows("one certified")).isEnded, false);
  await lost.close();
  const next = await device("pat", "next");
  await retireDevice(next, lost.address);
  await lookUp(nia, next.user);
  const { continuesAt, waitingFor } = await talk.when("the end", ({ isEnded }) => isEnded);
  assert.deepEqual([continuesAt, waitingFor], [groupOf(nia, ola, next), []]);
  await assert.rejects(talk.send("two"), { code: "certification-unavailable", retryable: false });
  assert.equal((await thread(nia, lost.address).load()).continuesAt, next.user);
  assert.equal((await thread(nia, next.user).load()).isEnded, false);
});

test("a message that no device has certified goes to the user's next device, under its old id", async () => {
  const [quinn, lost] = [await device("quinn", "pc"), await device("ray", "lost")];
  const talk = watched(thread(quinn, lost.user));
  await talk.send("one");
  await talk.shows("one certified");
  await lost.close();
  await talk.send("two");
  const { key } = (await talk.shows("one certified", "two sent")).rows[1];
  const next = await device("ray", "next");
  await lookUp(quinn, next.user);
  await watched(thread(next, quinn.user)).shows("two certified");
  const isCertified = ({ text, status }) => text === "two" && status === "certified";
  const { rows } = await talk.when("the certificate", ({ rows }) => rows.some(isCertified));
  assert.deepEqual(
    rows.filter(({ text }) => text === "two").map((row) => row.key),
    [key],
  );
});
