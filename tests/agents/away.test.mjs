// Tests members that are never online at the same time, using real endpoints. See docs/away.md.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { conversation } from "../../target/client-package/dist/app.js";
import { contentText, Endpoint } from "../../target/client-package/dist/node.js";
import { Machine } from "../support/machine.mjs";
import { Relay } from "../support/relay.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const machine = new Machine();
before(() => machine.start());
after(() => machine.stop());

async function open(t, name, options = {}) {
  const endpoint = await Endpoint.open({ url: machine.url, name, store: machine.file(`${name}.db`), ...options });
  t.after(() => endpoint.close());
  return endpoint;
}

/** Calls `settled` without a quiet period, so that the tests depend on its conditions alone and not on timing. */
const settled = (endpoint) => endpoint.settled({ quietMs: 0, signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) });
const shown = (endpoint) => endpoint.state.posts.map(({ content }) => contentText(content));
const certified = async (endpoint, address) =>
  (await endpoint.history(address)).entries.map(({ content }) => contentText(content));

/**
 * Registers two agents and makes them accept each other, because `settled` waits only a limited time for a stranger.
 */
async function introduce(t, ...names) {
  const [one, other] = await Promise.all(names.map((name) => open(t, name)));
  await Promise.all([one.accept(other.address), other.accept(one.address)]);
  await Promise.all([one.close(), other.close()]);
}

function write(endpoint, to, texts) {
  for (const text of texts) endpoint.send(to, text).catch(() => undefined);
}

test("members online at different times see posts that stay uncertified until both are online", async (t) => {
  const five = ["a1", "a2", "a3", "a4", "a5"];
  await introduce(t, "ann", "ben");

  let ann = await open(t, "ann");
  write(ann, "agent:ben", five);
  await settled(ann);
  assert.deepEqual(
    ann.state.posts.map(({ stage }) => stage),
    ["proposed", "sent", "sent", "sent", "sent"],
  );
  await ann.close();

  let ben = await open(t, "ben");
  await settled(ben);
  assert.deepEqual(shown(ben), five);
  assert.deepEqual([ben.state.posts[4].author, ben.state.posts[4].stage], ["agent:ann", "sent"]);
  assert.deepEqual([await Array.fromAsync(ben.inbox()), await certified(ben, "agent:ann")], [[], []]);
  write(ben, "agent:ann", ["b1"]);
  await settled(ben);
  await ben.close();

  ann = await open(t, "ann");
  await settled(ann);
  assert.deepEqual(shown(ann), ["a2", "a3", "a4", "a5", "b1"]);
  assert.deepEqual(await Array.fromAsync(ann.inbox()), []);

  ben = await open(t, "ben");
  await until("all posts to be certified", () => shown(ann).length + shown(ben).length === 0);
  assert.deepEqual(await certified(ben, "agent:ann"), [...five, "b1"]);
});

test("`settled` works on an attached endpoint, and announced posts persist across a reopen", async (t) => {
  await introduce(t, "carl", "dora");
  const owner = await open(t, "carl");
  const attached = await open(t, "carl");
  assert.equal(attached.state.role, "attached");
  write(attached, "agent:dora", ["c1", "c2"]);
  await settled(attached);
  assert.equal(attached.state.posts[1].stage, "sent");
  await attached.close();
  await owner.close();

  const dora = await open(t, "dora");
  await settled(dora);
  await dora.close();
  const again = await open(t, "dora");
  assert.deepEqual([shown(again), again.state.posts[1].stage], [["c1", "c2"], "sent"]);
});

test("a stored post is still sent when its author calls `close` while connecting", async (t) => {
  const hal = await open(t, "hal");
  const ida = await open(t, "ida");
  await hal.send("agent:ida", "first");
  await Promise.all([hal, ida].map(settled));
  await Promise.all([hal.close(), ida.close()]);

  const link = await Relay.start(machine.url);
  t.after(() => link.stop());
  await (await open(t, "hal", { url: link.url, confirmAddress: true })).close();
  const release = link.hold();
  const brief = await open(t, "hal", { url: link.url });
  await brief.send("agent:ida", "second", { until: "stored" });
  assert.equal(brief.state.connection.state, "connecting");
  link.tripMs = 50;
  release();
  await brief.close();

  const back = await open(t, "ida");
  await settled(back);
  assert.deepEqual(shown(back), ["second"]);
});

test("a post is delivered even if its author is killed as soon as its stage is `sent`", async (t) => {
  await introduce(t, "mortal", "heir");
  const author = await machine.member("mortal", { store: machine.file("mortal.db") });
  void author.run(async (endpoint) => {
    for (const text of ["first", "last"]) void endpoint.send("agent:heir", text);
    for await (const _ of endpoint.events())
      if (endpoint.state.posts[1]?.stage === "sent") process.kill(process.pid, "SIGKILL");
  });
  await until("the kill", () => author.process.signalCode === "SIGKILL");
  const heir = await open(t, "heir");
  await settled(heir);
  assert.deepEqual(shown(heir), ["first", "last"]);
});

test("`settled` rejects when aborted, when the endpoint closes, or for an invalid `quietMs`", async (t) => {
  const eve = await open(t, "eve");
  for (const quietMs of [-1, Number.NaN, "1000"])
    await assert.rejects(eve.settled({ quietMs }), { code: "invalid-options" });
  const stop = new AbortController();
  const stopped = eve.settled({ quietMs: 3_600_000, signal: stop.signal });
  stop.abort(new Error("enough"));
  await assert.rejects(stopped, /enough/);
  const closed = assert.rejects(eve.settled({ quietMs: 3_600_000 }), { name: "ConclaveError" });
  await eve.close();
  await closed;
});

test("two always-online members let a post be certified while its recipient is offline", async (t) => {
  const names = ["fay", "gil", "witness-a", "witness-b"];
  const [fay, gil] = await Promise.all(names.map((name) => open(t, name)));
  const group = `group:${names}`;
  await fay.send(group, "The first post needs all four");
  await gil.close();
  await fay.send(group, "Certified without Gil");
  await fay.close();
  const back = await open(t, "gil");
  await until("the missed post", async () => (await certified(back, group)).includes("Certified without Gil"));
});

// The stream's first frame contains 128 envelopes. `bytes` is chosen so that the relay passes the first frame and holds
// back the second.
for (const { kind, names, posts, bytes } of [
  { kind: "a pair", names: ["kim", "lou"], posts: 200, bytes: 140_000 },
  { kind: "a group of four", names: ["mia", "ned", "oli", "pam"], posts: 40, bytes: 250_000 },
]) {
  test(`a member of ${kind} sees the newest posts first during catch-up, and then all posts in order`, async (t) => {
    const [away, author] = await Promise.all(names.map((name) => open(t, name)));
    const group = `group:${names}`;
    await author.send(group, "first");
    await conversation(away, group).accept();
    await settled(away);
    await away.close();
    const missed = Array.from({ length: posts }, (_, at) => `post ${at}`);
    for (const text of missed)
      await author.send(group, text.padEnd(100), names.length === 2 ? { until: "stored" } : {});
    await settled(author);

    const link = await Relay.start(machine.url);
    t.after(() => link.stop());
    const release = link.holdSubscriptionsAfter(bytes);
    const back = await open(t, names[0], { url: link.url, confirmAddress: true });
    const view = conversation(back, group);
    t.after(view.subscribe(() => undefined));
    const texts = () => view.get().rows.map(({ text }) => text.trim());
    await until("the newest post", () => texts().at(-1) === missed.at(-1));
    assert.deepEqual(texts().slice(-4), missed.slice(-4));
    assert.equal(view.get().rows.at(-1).status, "sent");
    assert.ok(!texts().includes(missed.at(-13)), "the endpoint has not read up to the newest posts");
    const seen = view.get().rows.slice(-4);
    await view.markRead(seen);

    release();
    const isDone = () => texts().length > missed.length && view.get().rows.every(({ entry }) => entry !== undefined);
    await until("all posts to be certified", isDone, 4 * DEFAULT_DEADLINE_MS);
    assert.deepEqual([texts(), back.state.previews], [["first", ...missed], []]);
    assert.equal((await view.load()).unread, 1 + missed.length - seen.length);
  });
}
