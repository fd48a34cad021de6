// Tests the client's support for users and their devices: opening an endpoint without a name, looking up users,
// retiring devices and exporting conversations.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import {
  checkExport,
  fileWarnings,
  formatReport,
  formatTime,
  verify,
} from "../../target/client-package/dist/verify.js";
import {
  acceptDevice,
  addressWith,
  conversation,
  deviceOf,
  checkAuthor,
  listDevices,
  retireDevice,
  userOf,
  watchDevices,
} from "../../target/client-package/dist/app.js";
import { DELAYED_LINK } from "../support/deployment.mjs";
import { Machine, texts } from "../support/machine.mjs";
import { Relay } from "../support/relay.mjs";
import { appendTimestamp } from "../support/timestamps.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const NOW = { maxAgeMs: 0 };

const machine = new Machine();
before(async () => {
  await machine.start(WITH_USERS, DELAYED_LINK);
  process.env.XDG_STATE_HOME = machine.env.XDG_STATE_HOME;
});
after(() => machine.stop());

/** Opens an endpoint for `user` on that user's default store. */
const open = async (user, options) =>
  Endpoint.open({ url: machine.url, credential: await loginToken(user), ...options });
/** Opens a device of `user` with a separate store, as if the user had logged in from another browser. */
const device = (user, browser, options) => open(user, { storageName: `${user} ${browser}`, ...options });
const program = (name, options) =>
  Endpoint.open({ url: machine.url, name, credential: PROGRAM_KEY, store: ":memory:", ...options });
const checkOf = async (reader, { address: author }, position, options) =>
  (await checkAuthor(reader, author, { author, position }, options)).device;
const states = (devices) => Object.fromEntries(devices.map(({ agent, state }) => [agent, state]));

/** Returns the address of the device of `user` that `endpoint` would choose for a new conversation. */
async function chosenDevice(endpoint, user) {
  const names = (await addressWith(endpoint, [user])).slice("group:".length).split(",");
  return `agent:${names.find((name) => name !== endpoint.name)}`;
}

/**
 * Returns an object whose `fetch` counts `LookupUser` calls. A test can set `answer` to replace the deployment's
 * response to a request.
 */
function intercepted() {
  const network = {
    lookups: 0,
    answer: () => undefined,
    fetch: async (url, init) => {
      if (url.endsWith("/LookupUser")) network.lookups += 1;
      return (await network.answer(url, init)) ?? fetch(url, init);
    },
  };
  return network;
}

function unreachable() {
  throw new TypeError("there is no network");
}

test("each user on a machine has a separate device, and gets a new one after the store is deleted", async () => {
  const id = "auth0|5f7c Dana/é\0";
  const first = await open(id);
  await using other = await open("erin").finally(first.close);
  assert.match(first.address, /^agent:u-[a-z2-7]{26}$/);
  assert.deepEqual([first.user, other.user], [`user:${id}`, "user:erin"]);
  assert.notEqual(first.address, other.address);
  const again = await open(id);
  await again.close();
  assert.equal(again.address, first.address);

  // Identify the store by its user, because an app has no credential after sign-out.
  await Endpoint.deleteStore({ url: machine.url, user: first.user });
  assert.equal(await Endpoint.inspect({ url: machine.url, credential: await loginToken(id) }), "create");
  await using fresh = await open(id);
  assert.deepEqual(states(await listDevices(fresh)), { [first.address]: "active", [fresh.address]: "active" });
  await assert.rejects(fresh.transferOut("a passphrase that is long enough"), { code: "invalid-options" });
});

test("open() rejects a missing login, a program's key, a wrong `user` and another user's store", async () => {
  const { url } = machine;
  await assert.rejects(Endpoint.open({ url }), { code: "unauthenticated" });
  await assert.rejects(Endpoint.open({ url, credential: PROGRAM_KEY }), { code: "no-user" });
  await assert.rejects(open("frank", { user: "user:erin" }), { code: "unauthenticated" });
  await assert.rejects(open("frank", { user: "frank" }), { code: "invalid-options" });
  await using franks = await device("frank", "laptop");
  await assert.rejects(open("erin", { storageName: "frank laptop" }), { code: "wrong-store" });
  await franks.close();
  await assert.rejects(open("erin", { storageName: "frank laptop" }), { code: "wrong-store" });
});

test("opening a device offline fails unless the app passes the `user` option", async () => {
  const online = await open("gina");
  await online.close();
  await assert.rejects(open("gina", { fetch: unreachable }), { code: "network-unavailable" });
  await using offline = await open("gina", { fetch: unreachable, user: "user:gina" });
  assert.equal(offline.address, online.address);
});

test("an endpoint closes with `unauthenticated` when its requests carry another user's token", async () => {
  const network = intercepted();
  await using hana = await open("hana", { fetch: network.fetch });
  await using shop = await program("hanas-shop");
  await hana.accept(shop.address);
  const authorization = `Bearer ${await loginToken("ivan")}`;
  network.answer = (url, init) => {
    const headers = new Headers(init.headers);
    headers.set("authorization", authorization);
    return fetch(url, { ...init, headers });
  };
  await assert.rejects(hana.send(shop.address, "in whose name?"));
  await assert.rejects(Promise.reject(await hana.closed), { code: "unauthenticated", message: /another user/ });
  assert.deepEqual(await shop.conversations(), []);
});

test("`storageName` gives a user a second in-memory device", async () => {
  const inMemory = (storageName) => open("nora", { store: ":memory:", storageName });
  await using laptop = await inMemory(undefined);
  await using phone = await inMemory("phone");
  await using again = await inMemory("phone");
  assert.deepEqual([phone.user, again.address], [laptop.user, phone.address]);
  assert.notEqual(phone.address, laptop.address);
  assert.equal(await Endpoint.inspect({ storageName: "phone" }), "create", "there is no file of that name");
  const withFile = { store: machine.file("nora.db"), storageName: "phone" };
  await assert.rejects(open("nora", withFile), { code: "invalid-options" });
});

/**
 * Opens a device of `user` that connects through its own relay. Its credential callback returns the current value of
 * `login.token`.
 */
async function deviceWithLogin(t, user) {
  const relay = await Relay.start(machine.url);
  t.after(() => relay.stop());
  const login = { token: await loginToken(user) };
  const options = { url: relay.url, store: ":memory:", credential: () => login.token };
  const endpoint = await Endpoint.open(options);
  t.after(() => endpoint.close());
  const becomes = (state) => until(`the state ${state}`, () => endpoint.state.connection.state === state);
  await becomes("online");
  return { endpoint, login, relay, options, becomes };
}

test("a device closes instead of reusing its still valid token after another user logs in", async (t) => {
  const { endpoint, login } = await deviceWithLogin(t, "kim");
  await using shop = await program("kims-shop");
  login.token = await loginToken("leo");
  await assert.rejects(endpoint.send(shop.address, "in whose name?"));
  await assert.rejects(Promise.reject(await endpoint.closed), { code: "unauthenticated", message: /another user/ });
  assert.deepEqual(await shop.conversations(), []);
});

test("a device goes offline when its token expires, and reconnects when it gets a new token", async (t) => {
  const { endpoint, login, relay, options, becomes } = await deviceWithLogin(t, "mia");
  await using shop = await program("mias-shop");
  await shop.accept(endpoint.address);
  await endpoint.send(shop.address, "first");
  const expired = await loginToken("mia", { exp: 1 });
  const send = () => endpoint.send(shop.address, "waited", { until: "stored" });
  for (const disturb of [() => relay.closeConnections(), send]) {
    login.token = expired;
    await disturb();
    await becomes("offline");
    await assert.rejects(Endpoint.open(options), { retryable: true, message: /expired/ });
    login.token = await loginToken("mia");
    await becomes("online");
  }
  await until("the post that waited", async () => (await texts(shop, endpoint.address)).includes("waited"));
});

test("a device that became idle because of the device limit is active again after reopening", async () => {
  const first = await device("jon", 0);
  await first.close();
  for (let browser = 1; browser <= 5; browser++) await (await device("jon", browser)).close();
  await using shop = await program("jons-shop");
  assert.equal((await deviceOf(shop, first.address)).state, "idle");
  assert.equal((await listDevices(shop, "user:jon")).filter(({ state }) => state === "active").length, 5);
  await using _again = await device("jon", 0);
  await until("the report", async () => (await deviceOf(shop, first.address, NOW)).state === "active", undefined, 200);
});

test("a known user's new device is accepted without a key change and receives no earlier posts", async () => {
  await using shop = await program("kais-shop", { accept: "none" });
  await using laptop = await device("kai", "laptop");
  await shop.send(await chosenDevice(shop, laptop.user), "earlier");
  await using thief = await device("kai", "elsewhere");
  await thief.send(shop.address, "later");
  assert.equal(await userOf(shop, thief.address), laptop.user);
  assert.equal((await deviceOf(shop, thief.address)).isNew, true);
  assert.deepEqual(shop.state.keyChanges, []);
  assert.deepEqual(await texts(thief, shop.address), ["later"]);
});

test("`known` admits a user who registers later, and a stranger's invitation causes no lookup", async () => {
  const network = intercepted();
  await using shop = await program("veras-shop", { accept: "none", known: ["user:vera"], fetch: network.fetch });
  await using stranger = await device("vince", "laptop");
  await using vera = await device("vera", "laptop");
  await stranger.send(shop.address, "me too", { until: "stored" });
  await until("the invitation", () => shop.state.invitations.length === 1);
  await vera.send(shop.address, "hello");
  assert.deepEqual(
    (await shop.contacts()).map(({ agent }) => agent),
    [vera.address],
  );
  assert.deepEqual(
    (await shop.invitations()).map(({ from }) => from),
    [stranger.address],
  );
  assert.equal(network.lookups, 1);
});

test("neither `accept` nor `known` admits a retired device, and devicesOf() omits it", async () => {
  const store = machine.file("rosas-shop.db");
  await using stolen = await device("rosa", "laptop");
  await using phone = await device("rosa", "phone");
  await using rita = await device("rita", "laptop");
  const before = await program("rosas-shop", { store, accept: "none" });
  await stolen.send(before.address, "pay the thief", { until: "stored" });
  await until("the invitation", () => before.state.invitations.length === 1).finally(before.close);
  await retireDevice(phone, stolen.address);

  const network = intercepted();
  network.answer = (url) => (url.endsWith("/LookupUser") && network.lookups === 3 ? unreachable() : undefined);
  await using shop = await program("rosas-shop", {
    store,
    accept: () => true,
    known: [phone.user],
    fetch: network.fetch,
  });
  // Rita's invitation arrives after the stolen device's, and is admitted even though looking her up fails once.
  await rita.send(shop.address, "hello");
  const waiting = await shop.invitations();
  assert.deepEqual(
    waiting.map(({ from, isWaiting }) => [from, isWaiting]),
    [[stolen.address, true]],
  );
  assert.deepEqual(await waiting[0].devicesOf(phone.user), []);
  assert.deepEqual(await shop.contacts(), []);
});

test("the `accept` callback can call devicesOf(), and runs again for a user who is already known", async () => {
  const asked = [];
  async function accept({ from, members, devicesOf }) {
    asked.push([await devicesOf("user:wanda"), await devicesOf("user:nobody")]);
    return members.length === 3 && asked.at(-1)[0].includes(from);
  }
  await using shop = await program("wandas-shop", { accept });
  await using wanda = await device("wanda", "laptop");
  await using walt = await device("walt", "laptop");
  const group = `group:${[shop.name, wanda.name, walt.name]}`;
  await wanda.send(group, "hello");
  await shop.send(group, "welcome");
  await wanda.send(shop.address, "and in private?", { until: "stored" });
  await until("the second question", () => asked.length === 2);
  assert.deepEqual(asked, Array(2).fill([[wanda.address], []]));
  assert.deepEqual(await texts(shop, wanda.address), []);
  await shop.accept(wanda.address);
  await until("the direct post", async () => (await texts(shop, wanda.address)).length === 1);
});

test("blocking a device also blocks the same user's other device", async () => {
  await using shop = await program("kims-shop");
  await using laptop = await device("kim", "laptop");
  await using cleared = await device("kim", "cleared");
  await cleared.send(shop.address, "hello");
  await until("the post", async () => (await texts(shop, cleared.address)).length === 1);
  await shop.block(laptop.address);
  await assert.rejects(shop.send(cleared.address, "no"), { code: "blocked" });
  const [delivery] = await Array.fromAsync(shop.inbox());
  assert.equal(delivery.contactStatus, "blocked");
});

test("device lookups are cached, and fail offline only when the cached answer cannot be used", async () => {
  const network = intercepted();
  await using shop = await program("leas-shop", { fetch: network.fetch });
  assert.deepEqual(await listDevices(shop, "user:lea"), []);
  await using lea = await open("lea");
  const changes = [];
  watchDevices(shop, (user) => changes.push(user));
  assert.equal(await chosenDevice(shop, lea.user), lea.address);
  await until("the change", () => changes.includes(lea.user));
  const before = network.lookups;
  assert.equal(await userOf(shop, lea.address), lea.user);
  assert.equal(await userOf(shop, "agent:some-program"), undefined);
  for (const position of [0, 1]) assert.equal(await checkOf(shop, lea, position), "ok");
  const [{ isNew, openedAt, registeredAt }] = await listDevices(shop, lea.user);
  assert.deepEqual([isNew, openedAt, registeredAt > 0, network.lookups], [false, undefined, true, before]);

  network.answer = (url) => (url.endsWith("/LookupUser") ? unreachable() : undefined);
  assert.equal((await listDevices(shop, lea.user, { maxAgeMs: Number.MIN_VALUE })).length, 1);
  await assert.rejects(deviceOf(shop, lea.address, NOW), { code: "network-unavailable", retryable: true });
  await assert.rejects(listDevices(shop, "user:unseen"), { code: "network-unavailable" });
  await assert.rejects(listDevices(shop), { code: "no-user" });
});

test("addressWith() and the view share one device lookup for the first post to a user", async () => {
  const network = intercepted();
  await using shop = await program("idas-shop", { fetch: network.fetch });
  await using ida = await open("ida-1");
  const view = conversation(shop, await addressWith(shop, [ida.user]));
  await view.load();
  await view.send("hello");
  assert.equal(network.lookups, 1);
});

test("deviceOf() fetches an unknown device's card concurrently with a single lookup of its user", async () => {
  const network = intercepted();
  await using shop = await program("ivos-shop", { fetch: network.fetch });
  await using ivo = await open("ivo-1");
  network.answer = async (url) => {
    if (url.endsWith("/Lookup")) await until("the lookup of the user", () => network.lookups > 0);
  };
  assert.equal((await deviceOf(shop, ivo.address, NOW)).user, ivo.user);
  assert.equal(network.lookups, 1);
});

test("a lookup response that lists another user's device fails with `registry-untrusted`", async () => {
  const network = intercepted();
  await using shop = await program("mias-shop", { fetch: network.fetch });
  await using eve = await open("eve");
  const swap = (bytes, from, to) => Buffer.from(Buffer.from(bytes).toString("latin1").replaceAll(from, to), "latin1");
  network.answer = async (url, init) => {
    if (!url.endsWith("/LookupUser")) return undefined;
    const answer = await fetch(url, { ...init, body: swap(init.body, "\x03mia", "\x03eve") });
    return new Response(swap(await answer.arrayBuffer(), "\x03eve", "\x03mia"), answer);
  };
  await assert.rejects(addressWith(shop, ["user:mia"]), { code: "registry-untrusted" });
  await assert.rejects(userOf(shop, eve.address), { code: "registry-untrusted" });
});

test("with `newDevices: ask`, a new device is flagged and not chosen until it is accepted", async () => {
  await using shop = await program("noas-shop", { newDevices: "ask" });
  // Close the laptop first. Otherwise a late activity report could rank it ahead of the phone.
  const laptop = await device("noa", "laptop");
  await laptop.close();
  assert.equal(await chosenDevice(shop, laptop.user), laptop.address);
  await using phone = await device("noa", "phone");
  const check = () => checkOf(shop, phone, 0);
  assert.equal(await check(), "unaccepted");
  assert.equal(await chosenDevice(shop, laptop.user), laptop.address);
  await acceptDevice(shop, phone.address);
  assert.equal(await check(), "ok");
  assert.equal(await chosenDevice(shop, laptop.user), phone.address);
  assert.equal((await deviceOf(shop, phone.address)).isNew, true);
});

test("a retired device keeps its history but cannot send, and peers flag its later posts", async () => {
  await using shop = await program("oles-shop");
  await using phone = await device("ole", "phone");
  await using stolen = await device("ole", "laptop");
  await using stranger = await open("pia");
  const check = (position, options) => checkOf(shop, stolen, position, options);
  await stolen.send(shop.address, "before");
  assert.equal(await check(0), "ok");
  await assert.rejects(retireDevice(stranger, stolen.address), { code: "not-found" });

  await retireDevice(phone, stolen.address);
  assert.deepEqual(states(await listDevices(phone)), { [phone.address]: "active", [stolen.address]: "retired" });
  assert.deepEqual([await check(1, NOW), await check(undefined), await check(0)], ["retired", "retired", "ok"]);
  assert.equal(await chosenDevice(shop, phone.user), phone.address);

  await assert.rejects(stolen.send(shop.address, "after"), { code: "device-retired" });
  await stolen.close();
  await using reopened = await device("ole", "laptop");
  await until("the device to learn it", () => reopened.state.connection.reason === "retired");
  await assert.rejects(reopened.send(shop.address, "again"), { code: "device-retired", retryable: false });
  await reopened.settled();
  await retireDevice(reopened);
  assert.deepEqual(await texts(reopened, shop.address), ["before"]);
  assert.equal(reopened.state.connection.state, "offline");
});

/**
 * Returns the text of each post in the conversation of `reader` with `author`, whether or not the post is certified.
 */
const rowTexts = async (reader, author) =>
  (await conversation(reader, author.address).load()).rows.map(({ text }) => text);

test("a first post that is only stored locally is still delivered when the device retires itself", async () => {
  await using reader = await program("first-reader");
  await using leaver = await open("yara");
  await leaver.send(reader.address, "goodbye", { until: "stored" });
  await retireDevice(leaver);
  await leaver.close();
  await until("the post", async () => (await rowTexts(reader, leaver)).includes("goodbye"));
});

test("retiring waits for another tab's pending send() and rejects a send() that starts too late", async () => {
  const network = intercepted();
  await using reader = await program("last-reader");
  await using leaver = await open("zoe", { fetch: network.fetch });
  await using tab = await open("zoe");
  const send = (text) => tab.send(reader.address, text, { until: "stored" });
  const lookup = Promise.withResolvers();
  let late;
  network.answer = async (url) => {
    if (url.endsWith("/Lookup")) await lookup.promise;
    if (url.endsWith("/RetireDevice")) late = await send("too late").catch(({ code }) => code);
  };
  const sending = send("goodbye");
  // The owning tab handles another tab's calls in order, so it has received the send once this call returns.
  await tab.contacts();
  const retiring = retireDevice(leaver);
  const isRejected = () => tab.send("nobody", "probe").catch(({ code }) => code !== "invalid-address");
  await until("the retirement to hold new sends", isRejected).finally(lookup.resolve);
  await Promise.all([sending, retiring]);
  assert.equal(late, "certification-unavailable");
  await Promise.all([tab.close(), leaver.close()]);
  await until("the post", async () => (await rowTexts(reader, leaver)).join() === "goodbye");
});

test("a device can still send after retireDevice() fails", async () => {
  const network = intercepted();
  network.answer = (url) => (url.endsWith("/RetireDevice") ? new Response(null, { status: 503 }) : undefined);
  await using stayer = await open("stan", { fetch: network.fetch });
  await using reader = await program("stans-reader");
  await assert.rejects(retireDevice(stayer), { code: "network-unavailable" });
  await stayer.send(reader.address, "still here");
});

test("close() waits for a send() that was not awaited", async () => {
  await using reader = await program("unawaited-reader");
  const script = await program("unawaited");
  await Promise.all([script.send(reader.address, "last words", { until: "stored" }), script.close()]);
  await until("the post", async () => (await rowTexts(reader, script)).includes("last words"));
});

test("a self-retired device reports that it is retired, and deleting its store allows a new device", async () => {
  await using shared = await open("quinn");
  await retireDevice(shared);
  await until("the device to learn it", () => shared.state.connection.reason === "retired");
  await shared.close();
  await Endpoint.deleteStore({ url: machine.url, user: shared.user });
  await using next = await open("quinn");
  assert.deepEqual(states(await listDevices(next)), { [shared.address]: "retired", [next.address]: "active" });
});

test("an export names the user, and its report gives the device's registration date", async () => {
  await using shop = await program("danas-shop");
  await using dana = await open("dana@example.org");
  await dana.send(shop.address, "Agreed");
  await until("the post", async () => (await texts(shop, dana.address)).length === 1);
  const key = await shop.registryKey();
  for (const file of [await shop.export(dana.address), await dana.export(shop.address)]) {
    assert.deepEqual(file.missing, []);
    const report = await checkExport(file, { key });
    assert.deepEqual(
      report.result.members.flatMap(({ user }) => user ?? []),
      [dana.user],
    );
    assert.equal(report.messages[0].author, "dana@example.org");
    assert.match(report.summary, /between dana@example.org and danas-shop/);
    assert.match(
      formatReport(report),
      new RegExp(`registered ${dana.name} on .*\\d{4}.* as a device belonging to dana@example.org`),
    );
  }
  const undated = await (await shop.export(dana.address, { timestamp: false })).text();
  assert.equal((await verify(undated.replace("dana@", "erin@"), key)).problem, "altered");
  const stripped = undated.replace('"users":["dana@example.org"],', "");
  const { findings } = await checkExport(new Blob([stripped]), { key });
  assert.equal(findings.find(({ topic }) => topic === "devices").support, "none");
});

test("excerpt() fails with `unavailable` if the Registry lookup of a member's user fails", async () => {
  const network = intercepted();
  await using shop = await program("uwes-shop", { fetch: network.fetch });
  await using uwe = await device("uwe@example.org", "laptop");
  await uwe.send(shop.address, "Yes");
  await until("the post", async () => (await shop.conversations())[0]?.posts === 1);
  const excerpt = () => shop.excerpt(uwe.address, { from: 0, to: 0 });
  network.answer = (url) => (url.endsWith("/LookupUser") ? new Response(null, { status: 503 }) : undefined);
  await assert.rejects(excerpt(), { code: "unavailable", retryable: true, message: /did not identify the user/ });
  network.answer = () => undefined;
  assert.match(await (await excerpt()).file.text(), /"users":\["uwe@example\.org"\]/);
});

test("an export between two users verifies, and its summary warns that they may have other devices", async () => {
  await using ann = await device("ann@example.org", "seller");
  await using laptop = await device("ben@example.org", "laptop");
  await using phone = await device("ben@example.org", "phone");
  const say = (author, reader, text, after = null) =>
    author.send(reader.address, withContext(text, { at: author.now(), after }));
  const { hash } = await say(laptop, ann, "Ten chairs for 400?");
  await say(phone, ann, "Sorry, I mean one chair");
  await say(ann, laptop, "Yes", hash);
  await until("the reply", async () => (await texts(laptop, ann.address)).length === 2);
  const file = await laptop.export(ann.address, { confirm: true, timeoutMs: DEFAULT_DEADLINE_MS });
  const report = await checkExport(file, { key: await ann.registryKey() });
  assert.equal(report.verdict, "verified", report.headline);
  const scope =
    /The file covers only these two devices, and the same people may have others\. Anything said on another/;
  assert.match(formatReport(report).split("\n\n")[1], scope);
  assert.match((await checkExport(file)).summary, scope);
  // The export cannot reveal that one party (this test) logged in as both users, so the report needs this caveat.
  assert.match(formatReport(report).split("\n\n")[1], /Only the server vouches for the names/);
  for (const { user, issuedAt } of report.result.members)
    assert.ok(report.summary.includes(`the device of ${user.slice("user:".length)} on ${formatTime(issuedAt)}`));

  await ann.close();
  const { missing } = await laptop.export(ann.address, { confirm: true, timeoutMs: 0 });
  assert.deepEqual(missing, [`ann@example.org (on ${ann.address}) did not confirm in time.`]);
});

test("an export after a device's retirement has a warning only without its checkpoints or its state", async () => {
  await using laptop = await device("uma@example.org", "laptop");
  await using vic = await open("vic@example.org");
  await laptop.send(vic.address, withContext("I buy your car", { at: laptop.now(), after: null }));
  await until("the post", async () => (await texts(vic, laptop.address)).length === 1);
  const honest = await (await vic.export(laptop.address, { confirm: true, timeoutMs: DEFAULT_DEADLINE_MS })).text();
  const key = await vic.registryKey();
  const check = (text) => checkExport(new Blob([text]), { key });
  await retireDevice(laptop);

  // A thief who has the device can sign every line except the last, the timestamp, at any time.
  const signed = honest.replace(/.*\n$/, "");
  const { members } = await verify(honest, key);
  const idsOf = (...endpoints) =>
    endpoints.map(({ address }) => members.find(({ agent }) => agent === address).agentId);
  const headers = { authorization: `Bearer ${await loginToken("vic@example.org")}` };
  const naming = (text, ...endpoints) => appendTimestamp(machine.url, headers, text, idsOf(...endpoints));
  const retired = await naming(signed.replace(/^.*"export_checkpoint".*\n/m, ""), laptop, vic);
  for (const [file, state] of [
    [await naming(signed), "unstated"],
    [await naming(signed, vic), "unstated"],
    [retired, "retired"],
  ]) {
    const report = await check(file);
    const { verdict, result } = report;
    assert.deepEqual([verdict, fileWarnings(report)], ["has-warnings", ["inactive-signer"]]);
    assert.equal(states(result.states)[laptop.address], state);
  }
  assert.equal((await check(signed)).result.problem, "cut");
  const stripped = retired.replace(/"states":.*\}\},("time":"[^"]*"),"version":4/, "$1");
  assert.equal((await check(stripped)).result.problem, "older-format");
  const emptied = retired.replace(/"states":.*\}\},"time"/, '"states":{},"time"');
  assert.equal((await check(emptied)).result.problem, "foreign-timestamp");
  assert.equal((await check(honest)).verdict, "verified");

  const report = await checkExport(await vic.export(laptop.address), { key });
  assert.deepEqual([report.verdict, report.messages[0].marks], ["open-ended", []]);
  assert.match(
    formatReport(report),
    /The device of uma@example.org was retired on .*when its user stops using it, but also/,
  );
  const { retiredAt } = await deviceOf(vic, laptop.address, NOW);
  const { since } = report.result.states.find(({ agent }) => agent === laptop.address);
  assert.equal(Date.parse(since), retiredAt - (retiredAt % 1_000));
});
