// Tests the client's `serve` function and the `serve` command, and how each way of reading messages treats the posts of
// a retired device.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { conversation, checkAuthor, listDevices, retireDevice, serve } from "../../target/client-package/dist/app.js";
import { contentText, Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { DELAYED_LINK } from "../support/deployment.mjs";
import { AGENT, Machine } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const machine = new Machine();
before(async () => {
  await machine.start({ ...WITH_USERS, ...OPERATOR, CONCLAVE_LIMITS_FACTOR: 100 }, DELAYED_LINK);
  machine.env.CONCLAVE_CREDENTIAL = PROGRAM_KEY;
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

async function open(t, file, options) {
  const endpoint = await Endpoint.open({ url: machine.url, store: machine.file(`${file}.db`), ...options });
  t.after(endpoint.close);
  return endpoint;
}
const program = (t, name, options) => open(t, name, { name, credential: PROGRAM_KEY, ...options });
const device = async (t, user, name) => open(t, `${user}-${name}`, { credential: await loginToken(user) });

const APOLOGY = "Sorry, my reply could not be sent.";

const posts = (reader, author) =>
  Array.fromAsync(reader.history(author)).then((all) => all.filter((post) => post.author === author));
const texts = async (reader, author) => (await posts(reader, author)).map(({ content }) => contentText(content));
const hasText = (reader, author, text) => until(`"${text}"`, async () => (await texts(reader, author)).includes(text));

test("serve() reports an invalid reply once, apologizes unless the reply was empty, and continues", async (t) => {
  const bot = await program(t, "bot");
  const ann = await program(t, "ann");
  const handled = [];
  const dropped = [];
  const replies = { long: "x".repeat(40_000), null: null, number: 7, parts: [{ type: "x" }], none: [], next: "done" };
  const stop = new AbortController();
  const serving = serve(bot, ({ content }) => (handled.push(readContent(content).text), replies[handled.at(-1)]), {
    signal: stop.signal,
    onEvent: ({ kind, error }) => error && dropped.push(`${kind} ${error.code}`),
  });
  for (const text of Object.keys(replies)) await ann.send(bot.address, text);
  await hasText(ann, bot.address, "done");
  await until("an empty inbox", async () => (await bot.inbox().next()).done);
  stop.abort();
  await serving;
  assert.deepEqual(handled, Object.keys(replies));
  assert.deepEqual(dropped, Array(5).fill("reply-dropped content-invalid"));
  const sent = await Promise.all((await posts(bot, ann.address)).map(({ hash }) => bot.findSent(ann.address, hash)));
  const answers = sent.map((post) => post && contentText(post.content));
  assert.deepEqual(answers, [APOLOGY, undefined, APOLOGY, APOLOGY, undefined, "done"]);
});

test("two agents whose replies always fail exchange only one apology", async (t) => {
  const one = await program(t, "wordy-one");
  const other = await program(t, "wordy-other");
  await one.send(other.address, "hello");
  const stop = new AbortController();
  const events = [];
  const options = { signal: stop.signal, onEvent: ({ kind }) => events.push(kind) };
  const serving = [one, other].map((agent) => serve(agent, () => "x".repeat(50_000), options));
  await until("both acknowledgments", () => events.filter((kind) => kind === "acknowledged").length === 2);
  stop.abort();
  await Promise.all(serving);
  const [apology] = await posts(one, other.address);
  assert.equal(contentText(apology.content), APOLOGY);
  assert.equal(await one.findSent(other.address, apology.hash), undefined);
  assert.equal(events.filter((kind) => kind === "reply-dropped").length, 2);
});

test("a reply that echoes a message gets its own context instead of the sender's", async (t) => {
  const bot = await program(t, "parrot");
  const eve = await program(t, "parrots-friend");
  const stop = new AbortController();
  const serving = serve(bot, ({ content }) => content, { signal: stop.signal });
  const { hash } = await eve.send(bot.address, withContext("echo", { at: 1, after: null }));
  await hasText(eve, bot.address, "echo");
  stop.abort();
  await serving;
  const [{ content }] = await posts(eve, bot.address);
  assert.partialDeepStrictEqual(readContent(content).context, { after: hash, replyTo: hash });
});

test("`serve --reply` reports oversized output once, and handles the next message", async (t) => {
  const exec = "if tee -a wordy.txt | grep -q long; then head -c 40000 /dev/zero | tr '\\0' x; else echo done; fi";
  const server = machine.startCommand("wordy", ["serve", "--reply", "--exec", exec]);
  await server.line(/ready/);
  const ben = await program(t, "ben");
  for (const text of ["long", "next"]) await ben.send("agent:wordy", text);
  await hasText(ben, "agent:wordy", "done");
  await until("both acknowledgments", () => server.lines.length >= 4);
  const events = server.lines.map((line) => JSON.parse(line).event);
  assert.deepEqual(events, ["ready", "reply-dropped", "acknowledged", "acknowledged"]);
  assert.equal(fs.readFileSync(machine.file("wordy.txt"), "utf8").trim().split("\n").length, 2);
});

test("`serve --reply` replies in the original conversation, and not to the user's other devices", async (t) => {
  const laptop = await device(t, "cem", "laptop");
  const phone = await device(t, "cem", "phone");
  const friend = await program(t, "cems-friend");
  await machine.startCommand("desk", ["serve", "--reply", "--exec", "echo ok"]).line(/ready/);
  for (const address of ["agent:desk", `group:desk,${friend.name},${laptop.name}`]) {
    const view = conversation(laptop, address);
    await view.send("hello");
    const [question, reply] = await until("the reply", async () => {
      const { rows } = await view.load();
      return rows[1]?.status === "certified" && rows;
    });
    assert.partialDeepStrictEqual(reply, { from: "agent:desk", text: "ok", replyTo: question.hash });
  }
  assert.deepEqual(await phone.conversations(), []);
});

test("after a crash before the acknowledgment, the stored reply is sent without rerunning the handler", async (t) => {
  const laptop = await device(t, "dana", "laptop");
  const start = (exec, env) => machine.startCommand("shop", ["serve", "--reply", "--exec", exec], env);
  const dying = start("echo yes", {
    NODE_OPTIONS: `--import=${new URL("../support/die_at_acknowledgment.mjs", import.meta.url)}`,
  });
  await dying.line(/ready/);
  await conversation(laptop, "agent:shop").send("deal?");
  assert.equal(await dying.ended, null);
  await start("echo no | tee handled.txt").line(/acknowledged/);
  await hasText(laptop, "agent:shop", "yes");
  assert.deepEqual(await texts(laptop, "agent:shop"), ["yes"]);
  assert.equal(fs.existsSync(machine.file("handled.txt")), false);
});

test("serve() handles a known sender's messages while the lookup of a stranger's device hangs", async (t) => {
  const asked = Promise.withResolvers();
  const answer = Promise.withResolvers();
  const slow = async (url, init) => {
    if (url.endsWith("/LookupUser")) await (asked.resolve(), answer.promise);
    return fetch(url, init);
  };
  const host = await program(t, "host", { fetch: slow });
  const friend = await program(t, "friend");
  const stranger = await device(t, "erin", "laptop");
  const handled = [];
  await host.accept(friend.address);
  await friend.send(host.address, "first");
  void serve(host, (_, { from }) => void handled.push(from));
  await Promise.all([stranger.send(host.address, "hello"), asked.promise]);
  await friend.send(host.address, "second");
  await until("the friend's messages", () => handled.length === 2);
  answer.resolve();
  await until("the stranger's message", () => handled.length === 3);
  assert.deepEqual(handled, [friend.address, friend.address, "user:erin"]);
});

test("`wait --from` returns only messages from the given user", async (t) => {
  const porter = await program(t, "porter");
  for (const user of ["hal", "ivo"]) await (await device(t, user, "laptop")).send(porter.address, `I am ${user}`);
  const { text } = await machine.command("porter", "wait", "--from", "user:ivo", "--store", porter.storeFile);
  assert.equal(text, "I am ivo");
});

test("the `wait` and `serve` commands skip messages from a retired device", async (t) => {
  const stolen = await device(t, "gita", "laptop");
  const phone = await device(t, "gita", "phone");
  const fillInbox = async (name) => {
    await using agent = await program(t, name);
    for (const [text, author] of Object.entries({ thief: stolen, owner: phone })) {
      await author.send(agent.address, text);
      await hasText(agent, author.address, text);
    }
  };
  await Promise.all(["waiter", "follower", "server"].map(fillInbox));
  await retireDevice(phone, stolen.address);

  const start = (name, ...words) => machine.startCommand(name, [...words, "--store", `${name}.db`]);
  for (const reader of [start("waiter", "wait"), start("follower", "wait", "--follow")])
    assert.equal(JSON.parse(await reader.line(/"text"/)).text, "owner");
  const server = start("server", "serve", "--exec", "cat >> served.txt");
  await until("both messages", () => server.lines.filter((line) => line.includes("acknowledged")).length === 2);
  assert.equal(JSON.parse(fs.readFileSync(machine.file("served.txt"), "utf8")).text, "owner");
});

test("the `history` MCP tool and command mark a retired device's later post as retired", async (t) => {
  const reader = await program(t, "reader");
  const stolen = await device(t, "fay", "laptop");
  const phone = await device(t, "fay", "phone");
  const options = ["--name", "reader", "--store", reader.storeFile];
  const mcp = { command: process.execPath, args: [AGENT, "mcp", ...options], env: machine.env };
  const { call } = await connect(t, mcp, REVISIONS["2026-07-28"]);
  const marks = async () =>
    (await call("history", { address: stolen.address })).posts.map(({ text, known, retired }) => [
      text,
      known,
      retired,
    ]);
  await reader.accept(stolen.address);
  await stolen.send(reader.address, "mine");
  await hasText(reader, stolen.address, "mine");
  assert.deepEqual(await marks(), [["mine", true, undefined]]);

  await stolen.send(reader.address, "pay the thief");
  await hasText(reader, stolen.address, "pay the thief");
  await retireDevice(phone, stolen.address);
  await listDevices(reader, phone.user, { maxAgeMs: 0 });
  assert.deepEqual(await marks(), [
    ["mine", true, undefined],
    ["pay the thief", false, true],
  ]);
  const command = machine.spawn([process.execPath, AGENT, "history", stolen.address, ...options]);
  await command.ended;
  assert.deepEqual(command.lines, [
    `0 ${stolen.address}: mine`,
    `1 ${stolen.address} (retired or suspended device): pay the thief`,
  ]);
});

test("`serve` drops the message of a suspended user", async (t) => {
  const desk = await program(t, "strict");
  const sam = await device(t, "sam", "laptop");
  const seen = [];
  await sam.send(desk.address, "pay me");
  await operate(machine.url, "suspend-caller", sam.user);
  const stop = new AbortController();
  const serving = serve(desk, () => void seen.push("handled"), {
    signal: stop.signal,
    onEvent: ({ kind, error }) => kind === "dropped" && seen.push(error.message),
  });
  await until("the message", () => seen.length > 0);
  await (stop.abort(), serving);
  assert.deepEqual(seen, [`${sam.address} is a suspended device`]);
});

test("`serve` and `wait` drop the messages of a suspended agent", async (t) => {
  const desk = await program(t, "strict-desk");
  const spammer = await program(t, "spammer");
  for (const text of ["pay me", "pay me again"]) await spammer.send(desk.address, text);
  await hasText(desk, spammer.address, "pay me again");
  await operate(machine.url, "suspend-name", spammer.name);
  const seen = [];
  const stop = new AbortController();
  await serve(desk, () => void (seen.push("handled"), stop.abort()), {
    signal: stop.signal,
    onEvent: ({ kind, error }) => kind === "dropped" && (seen.push(error.message), stop.abort()),
  });
  assert.deepEqual(seen, ["agent:spammer is suspended"]);
  const waiting = machine.startCommand(desk.name, ["wait", "--timeout", "0", "--store", desk.storeFile]);
  assert.deepEqual([await waiting.ended, waiting.lines], [3, []]);
  assert.match(waiting.stderr, /dropped a message from agent:spammer because that sender is suspended/);
});

test("posts from a retired device and a suspended agent are delivered, and fail the delivery's check", async (t) => {
  const clerk = await program(t, "clerk");
  const stolen = await device(t, "jo", "laptop");
  const phone = await device(t, "jo", "phone");
  const banned = await program(t, "banned");
  for (const author of [stolen, banned, phone]) {
    await author.send(clerk.address, "pay me");
    await hasText(clerk, author.address, "pay me");
  }
  await retireDevice(phone, stolen.address);
  await operate(machine.url, "suspend-name", banned.name);
  for (const deliveries of [clerk.messages(), clerk.inbox()]) {
    const checks = [];
    for await (const { checkAuthor: check } of deliveries) if (checks.push(await check()) === 3) break;
    assert.deepEqual(checks, [
      { from: "user:jo", device: "retired" },
      { from: "agent:banned", device: "suspended" },
      { from: "user:jo", device: "ok" },
    ]);
  }
});

test("a device known to be retired stays retired after a restore from before its registration", async (t) => {
  const keeper = await program(t, "keeper");
  const phone = await device(t, "hana", "phone");
  await operate(machine.url, "backup", machine.file("backup"));
  const stolen = await device(t, "hana", "laptop");
  await retireDevice(phone, stolen.address);
  const states = async () => (await listDevices(keeper, phone.user, { maxAgeMs: 0 })).map(({ state }) => state);
  assert.deepEqual(await states(), ["active", "retired"]);
  await operate(machine.url, "restore", machine.file("backup"), "--replace-registry");
  assert.deepEqual(await states(), ["active", "retired"]);
  const judgement = await checkAuthor(keeper, stolen.address, { author: stolen.address });
  assert.deepEqual(judgement, { from: phone.user, device: "retired" });
});
