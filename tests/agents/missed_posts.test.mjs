// A context's `after` stands for every post above it. In each test, an agent's handler or model misses a correction, and then says yes.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { listDevices, serve } from "../../target/client-package/dist/app.js";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { AGENT, Machine } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const machine = new Machine();
before(async () => {
  await machine.start({ ...WITH_USERS, ...OPERATOR, CONCLAVE_LIMITS_FACTOR: 100 });
  machine.env.CONCLAVE_CREDENTIAL = PROGRAM_KEY;
  process.env.XDG_STATE_HOME = machine.env.XDG_STATE_HOME;
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

let pairs = 0;

/** Opens two agents. Ben's correction waits in the bot's inbox. */
async function withCorrection(t) {
  const { url } = machine;
  const number = ++pairs;
  const bot = await Endpoint.open({ url, name: `bot-${number}`, credential: PROGRAM_KEY });
  const store = machine.file(`ben-${number}.db`);
  const openBen = async () => Endpoint.open({ url, store, credential: await loginOf(`ben-${number}`) });
  const ben = await openBen();
  t.after(() => Promise.all([bot.close(), ben.close()]));
  await say(ben, bot, "Correction: 3 million");
  const correction = await until("the correction", async () => (await bot.inbox().next()).value);
  return { bot, ben, correction, openBen };
}

const say = (ben, bot, text) => ben.send(bot.address, withContext(text, { at: ben.now(), after: null }));

/** Each call is a new run of `serve`, which remembers only what is stored. */
function serveOne(bot, handler = () => "Yes") {
  const stop = new AbortController();
  return serve(bot, handler, { onEvent: ({ kind }) => kind === "acknowledged" && stop.abort(), signal: stop.signal });
}

/** The kinds of the marks that an export has for the bot's post at a position. */
async function marksAt(position, bot, ben) {
  await until("the bot's post", async () => (await bot.history(ben.address)).total > position);
  const { messages } = await checkExport(await bot.export(ben.address), { key: await bot.registryKey() });
  return messages[position].marks.map(({ kind }) => kind);
}

for (const [reply, handler] of Object.entries({
  "a reply": () => "Yes",
  "a reply with its own context": ({ hash }) => withContext("Yes", { at: Date.now(), after: hash }),
}))
  test(`${reply} is marked below a post that \`serve\` has skipped during a block`, async (t) => {
    const { bot, ben } = await withCorrection(t);
    await bot.block(ben.address);
    await serveOne(bot);
    await bot.unblock(ben.address);
    await bot.accept(ben.address);
    await say(ben, bot, "Do you accept?");
    await serveOne(bot, handler);
    assert.deepEqual(await marksAt(2, bot, ben), ["crossed"]);
    assert.deepEqual(await bot.values.list("conversations/skipped/"), []);
  });

test("a reply is marked below a post that a command has dropped during a suspension", async (t) => {
  const { bot, ben, openBen } = await withCorrection(t);
  // The backend would refuse any call that his endpoint happens to make meanwhile.
  await ben.close();
  await operate(machine.url, "suspend-caller", ben.user);
  await machine.startCommand(bot.name, ["wait", "--timeout", "0"]).ended;
  assert.ok((await bot.inbox().next()).done);
  await operate(machine.url, "resume-caller", ben.user);
  await listDevices(bot, ben.user, { maxAgeMs: 0 });
  await using resumed = await openBen();
  await say(resumed, bot, "Do you accept?");
  await serveOne(bot);
  assert.deepEqual(await marksAt(2, bot, ben), ["crossed"]);
});

test("a reply is marked below a held post that other code has acknowledged", async (t) => {
  const { bot, ben, correction } = await withCorrection(t);
  const held = Promise.withResolvers();
  const admits = ({ message }) => (held.resolve(), message.hash !== correction.message.hash);
  const serving = serve(bot, () => "Yes", { admits });
  t.after(() => serving);
  await held.promise;
  await correction.acknowledge();
  await say(ben, bot, "Do you accept?");
  assert.deepEqual(await marksAt(2, bot, ben), ["crossed"]);
});

test("the skipped posts of a conversation take one value, which `forget` deletes", async (t) => {
  const { bot, ben } = await withCorrection(t);
  await say(ben, bot, "Or 2 million");
  await until("both posts", async () => (await Array.fromAsync(bot.inbox())).length === 2);
  await bot.block(ben.address);
  await serveOne(bot);
  await serveOne(bot);
  assert.equal((await bot.values.list("conversations/skipped/")).length, 1);
  await bot.forget(ben.address);
  assert.deepEqual(await bot.values.list("conversations/skipped/"), []);
});

test("a held post of a forgotten conversation ends without a failure or a value", async (t) => {
  const { bot, ben } = await withCorrection(t);
  const held = Promise.withResolvers();
  const ended = Promise.withResolvers();
  const serving = serve(bot, () => "Yes", { admits: () => (held.resolve(), false), onEvent: ended.resolve });
  t.after(() => serving);
  await held.promise;
  await bot.forget(ben.address);
  assert.equal((await ended.promise).kind, "acknowledged");
  assert.deepEqual(await bot.values.list("conversations/skipped/"), []);
});

test("`send` does not claim a post whose program could not be started", async (t) => {
  const { bot, ben } = await withCorrection(t);
  const serving = machine.startCommand(bot.name, ["serve", "--exec", "./no-such-program"]);
  await serving.line(/failed/);
  await serving.kill("SIGTERM");
  await machine.command(bot.name, "send", ben.address, "Yes");
  assert.deepEqual(await marksAt(1, bot, ben), ["crossed"]);
});

test("a model claims a post that it got before a restart, but none that only `wait` has printed", async (t) => {
  const { bot, ben } = await withCorrection(t);
  const server = { command: process.execPath, args: [AGENT, "mcp", "--name", bot.name], env: machine.env };
  await machine.command(bot.name, "wait");
  const first = await connect(t, server, REVISIONS["2026-07-28"]);
  await first.call("send", { to: ben.address, text: "Yes" });
  assert.deepEqual(await marksAt(1, bot, ben), ["crossed"]);
  await first.call("receive");
  const second = await connect(t, server, REVISIONS["2026-07-28"]);
  await second.call("send", { to: ben.address, text: "No" });
  assert.deepEqual(await marksAt(2, bot, ben), []);
});
