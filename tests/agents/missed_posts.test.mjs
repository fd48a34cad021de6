// Tests which post a program's reply records as `after`. That field claims that the program has seen the post and all
// earlier ones. In each test, a correction is waiting in the bot's inbox.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { serve } from "../../target/client-package/dist/app.js";
import { Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { AGENT, Machine } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const machine = new Machine();
before(async () => {
  await machine.start({ ...WITH_USERS, CONCLAVE_LIMITS_FACTOR: 100 });
  machine.env.CONCLAVE_CREDENTIAL = PROGRAM_KEY;
  process.env.XDG_STATE_HOME = machine.env.XDG_STATE_HOME;
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

let pairs = 0;

/** Opens a bot and a device for Ben, and waits until Ben's correction is in the bot's inbox. */
async function withCorrection(t) {
  const { url } = machine;
  const number = ++pairs;
  const bot = await Endpoint.open({ url, name: `bot-${number}`, credential: PROGRAM_KEY });
  const store = machine.file(`ben-${number}.db`);
  const ben = await Endpoint.open({ url, store, credential: await loginToken(`ben-${number}`) });
  t.after(() => Promise.all([bot.close(), ben.close()]));
  await say(ben, bot, "Correction: 3 million");
  await until("the correction", async () => (await bot.inbox().next()).value);
  return { bot, ben };
}

const say = (ben, bot, text) => ben.send(bot.address, withContext(text, { at: ben.now(), after: null }));

function connectModel(t, bot) {
  const server = { command: process.execPath, args: [AGENT, "mcp", "--name", bot.name], env: machine.env };
  return connect(t, server, REVISIONS["2026-07-28"]);
}

/** Exports the conversation, and returns the kinds of the marks on the bot's post at `position`. */
async function marksAt(position, bot, ben) {
  await until("the bot's post", async () => (await bot.history(ben.address)).total > position);
  const { messages } = await checkExport(await bot.export(ben.address), { key: await bot.registryKey() });
  return messages[position].marks.map(({ kind }) => kind);
}

test("`serve` acknowledges a post deferred by `canHandle` when its conversation is forgotten", async (t) => {
  const { bot, ben } = await withCorrection(t);
  const held = Promise.withResolvers();
  const ended = Promise.withResolvers();
  const serving = serve(bot, () => "Yes", { canHandle: () => (held.resolve(), false), onEvent: ended.resolve });
  t.after(() => serving);
  await held.promise;
  await bot.forget(ben.address);
  assert.equal((await ended.promise).kind, "acknowledged");
});

test("an MCP reply counts posts received before a restart as seen, but not those printed by `wait`", async (t) => {
  const { bot, ben } = await withCorrection(t);
  await machine.command(bot.name, "wait");
  const first = await connectModel(t, bot);
  await first.call("send", { to: ben.address, text: "Yes" });
  assert.deepEqual(await marksAt(1, bot, ben), ["crossed"]);
  await first.call("receive");
  const second = await connectModel(t, bot);
  await second.call("send", { to: ben.address, text: "No" });
  assert.deepEqual(await marksAt(2, bot, ben), []);
});

test("CLI and MCP replies count a message delivered by `serve --exec` as seen", async (t) => {
  const { bot, ben } = await withCorrection(t);
  const reply = `"${process.execPath}" "${AGENT}" send ${ben.address} Yes --name ${bot.name} >&2`;
  await machine.startCommand(bot.name, ["serve", "--exec", reply]).line(/acknowledged/);
  assert.deepEqual(await marksAt(1, bot, ben), []);
  const { call } = await connectModel(t, bot);
  await call("send", { to: ben.address, text: "Yes, again" });
  assert.deepEqual(await marksAt(2, bot, ben), []);
});

test("`send` ignores a record of shown posts that is left over from a deleted store", async (t) => {
  const { bot, ben } = await withCorrection(t);
  await machine.command(bot.name, "wait");
  const [record] = fs.globSync(`${bot.storeFile}.shown/*`);
  // Simulate a record from an earlier store, which had a different post at the same position.
  fs.writeFileSync(record, `0 pit_${"A".repeat(43)}`);
  await machine.command(bot.name, "send", ben.address, "Yes");
  assert.deepEqual(await marksAt(1, bot, ben), ["crossed"]);
});

test("`serve --exec`, `wait` and MCP's `receive` report a message's marks and the post that it quotes", async (t) => {
  const { bot, ben } = await withCorrection(t);
  await (await bot.inbox().next()).value.acknowledge();
  const { hash } = await bot.send(ben.address, "The price is 500");
  await bot.send(ben.address, "Plus delivery");
  await ben.send(bot.address, withContext("Yes", { at: ben.now(), after: null, replyTo: hash }));
  const expected = { marks: [{ kind: "crossed" }], quotation: { position: 1, text: "The price is 500" } };
  assert.partialDeepStrictEqual(await machine.command(bot.name, "wait"), expected);
  const { call } = await connectModel(t, bot);
  assert.partialDeepStrictEqual((await call("receive")).messages[0], expected);
  await machine.startCommand(bot.name, ["serve", "--exec", "cat > served.json"]).line(/acknowledged/);
  assert.partialDeepStrictEqual(JSON.parse(fs.readFileSync(machine.file("served.json"), "utf8")), expected);
});

const lastContext = async (bot, address) => readContent((await bot.history(address)).entries.at(-1).content).context;

test("`send` does not count a post that a filter skipped as seen, nor quote one that is held back", async (t) => {
  const { bot, ben } = await withCorrection(t);
  const ann = await Endpoint.open({ url: machine.url, name: "ann", credential: PROGRAM_KEY });
  t.after(ann.close);
  const group = `group:${[ann.name, ben.name, bot.name].sort()}`;
  await bot.send(group, "What is the price?");
  const { hash } = await ben.send(group, "900, not 500");
  const question = await ann.send(group, withContext("Agreed?", { at: ann.now(), after: hash, replyTo: hash }));
  const printed = await machine.command(bot.name, "wait", "--accept", "none", "--known", "ann");
  assert.deepEqual([printed.text, printed.quotation], ["Agreed?", "not-shown"]);
  await machine.command(bot.name, "send", group, "Yes");
  assert.equal((await lastContext(bot, group)).after, null);

  await machine.command(bot.name, "history", group);
  await machine.command(bot.name, "send", group, "No");
  assert.equal((await lastContext(bot, group)).after, question.hash);
});

test("a reply to an invitation's preview gets a warning unless the same post was certified first", async (t) => {
  const open = (name, options) => Endpoint.open({ url: machine.url, name, credential: PROGRAM_KEY, ...options });
  const bot = await open("invited", { accept: "none" });
  const inviters = await Promise.all(["honest", "pending", "replacing"].map((name) => open(name)));
  t.after(() => Promise.all([bot, ...inviters].map((endpoint) => endpoint.close())));
  const [honest, pending, replacing] = inviters;
  const previewed = (count) =>
    until("the previews", async () => {
      const { invitations } = await machine.command(bot.name, "invitations");
      return invitations.filter(({ preview }) => preview.data).length === count;
    });
  const offer = withContext([{ type: "data", value: { price: 5, currency: "EUR", 10: "a", 9: "b" } }], {
    at: 1,
    after: null,
  });
  const invite = (inviter) => inviter.send(bot.address, offer, { until: "stored" });
  await invite(replacing);
  await previewed(1);
  // Simulate an earlier preview of a different offer.
  for (const record of fs.globSync(`${bot.storeFile}.shown/*.previews`)) fs.appendFileSync(record, "another offer\n");
  await Promise.all([honest, pending].map(invite));
  await previewed(3);

  for (const { address } of [honest, replacing]) {
    await bot.accept(address);
    await until("the offer", async () => (await bot.history(address)).total === 1);
  }
  for (const { address } of inviters) await machine.command(bot.name, "send", address, "Yes");
  const marks = await Promise.all(inviters.map((inviter) => marksAt(1, bot, inviter)));
  assert.deepEqual(marks, [[], ["other-posts"], ["other-posts"]]);
  await machine.command(bot.name, "send", replacing.address, "I meant the first offer");
  assert.equal((await lastContext(bot, replacing.address)).otherPosts, undefined);
});
