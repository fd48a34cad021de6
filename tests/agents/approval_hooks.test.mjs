// Runs examples/approval-hooks, each hook with its real SDK and a scripted model.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { after, afterEach, before, test } from "node:test";
import { approvals } from "../../target/approvals-package/dist/index.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DELAYED } from "../support/deployment.mjs";
import { Machine } from "../support/machine.mjs";
import { root, tool } from "../support/project.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const EXAMPLES = "examples/approval-hooks";
const read = (file) => fs.readFileSync(path.join(root, file), "utf8");

const payment = (euros) => ({ to: "Ann", euros });
const command = (euros) => ({ command: `echo ${euros} >> paid.txt` });

/**
 * The model's tool calls, one in each turn. Two cannot be asked: one has an unknown argument, and one is too large.
 * Then come an id of 900 characters, and three equal calls under one id.
 */
const callsOf = (inputOf, textField) => [
  { id: "unknown", input: { ...inputOf(1), dry_run: true } },
  { id: "large", input: { ...inputOf(2), [textField]: "x".repeat(40_000) } },
  { id: "x".repeat(900), input: inputOf(300) },
  ...Array(3).fill({ id: "call_0", input: inputOf(120) }),
];

const machine = new Machine();
before(async () => {
  await machine.start(WITH_USERS, DELAYED);
  machine.env.CONCLAVE_CREDENTIAL = PROGRAM_KEY;
  // No SDK may find a real account or server.
  for (const name of Object.keys(machine.env))
    if (/^(ANTHROPIC|CLAUDE|OPENAI|AI_)/.test(name)) delete machine.env[name];
  for (const file of fs.readdirSync(path.join(root, EXAMPLES)).filter((name) => /\.(ts|json)$/.test(name)))
    machine.project.write(`hooks/${file}`, read(`${EXAMPLES}/${file}`));
  fs.symlinkSync(path.join(root, "tests/sdks/node_modules"), machine.file("hooks/node_modules"));
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

// When a model has made its calls, it answers with all that it was told.
const AI_MODEL = `
  import { MockLanguageModelV4 } from "ai/test";
  const doGenerate = async ({ prompt }) => {
    const call = calls.shift();
    const input = JSON.stringify(call?.input);
    return {
      content: [call ? { type: "tool-call", toolCallId: call.id, toolName: "pay", input } : { type: "text", text: JSON.stringify(prompt) }],
      finishReason: { unified: call ? "tool-calls" : "stop" },
      usage: { inputTokens: {}, outputTokens: {} },
      warnings: [],
    };
  };
  globalThis.AI_SDK_DEFAULT_PROVIDER = { languageModel: () => new MockLanguageModelV4({ doGenerate }) };`;

const OPENAI_MODEL = `
  import { setDefaultModelProvider, Usage } from "@openai/agents";
  const getResponse = async ({ input }) => {
    const call = calls.shift();
    const item = call
      ? { type: "function_call", callId: call.id, name: "pay", arguments: JSON.stringify(call.input) }
      : { type: "message", role: "assistant", content: [{ type: "output_text", text: JSON.stringify(input) }] };
    return { usage: new Usage(), output: [{ ...item, status: "completed" }] };
  };
  setDefaultModelProvider({ getModel: () => ({ getResponse }) });`;

/** The events of one streamed answer of Anthropic's Messages API: a tool call, or else a text. */
function answerOf(call, text) {
  const usage = { input_tokens: 1, output_tokens: 1 };
  const [block, delta] = call
    ? [
        { type: "tool_use", id: call.id, name: call.name ?? "Bash", input: {} },
        { type: "input_json_delta", partial_json: JSON.stringify(call.input) },
      ]
    : [
        { type: "text", text: "" },
        { type: "text_delta", text },
      ];
  const message = { id: `msg_${crypto.randomUUID()}`, type: "message", role: "assistant", model: "scripted" };
  return [
    { type: "message_start", message: { ...message, content: [], usage } },
    { type: "content_block_start", index: 0, content_block: block },
    { type: "content_block_delta", index: 0, delta },
    { type: "content_block_stop", index: 0 },
    { type: "message_delta", delta: { stop_reason: call ? "tool_use" : "end_turn" }, usage },
    { type: "message_stop" },
  ];
}

/** `team` is one user's id, or a list of them. */
const start = (team, words, env) =>
  machine.spawn([process.execPath, ...words, machine.url, "Pay Ann", ...[team].flat()], { env });

/** Starts an example with the tool `pay`, after a script that installs its model. */
function startPayer(example, model, team, calls) {
  machine.project.write("hooks/model.mjs", `const calls = ${JSON.stringify(calls)};\n${model}`);
  return start(team, ["--import", "./hooks/model.mjs", `hooks/${example}`], { OPENAI_AGENTS_DISABLE_TRACING: "1" });
}
const startAi = (team, calls) => startPayer("ai_sdk.ts", AI_MODEL, team, calls);
const startOpenAi = (team, calls) => startPayer("openai_agents.ts", OPENAI_MODEL, team, calls);

async function startClaude(user, calls, t) {
  const home = fs.mkdtempSync(machine.file("claude-"));
  const server = http.createServer(async (request, response) => {
    if (request.method !== "POST" || !/^\/v1\/messages(\?|$)/.test(request.url)) return response.writeHead(404).end();
    // The SDK also asks the model for other things, and then offers no tools.
    const { tools, messages } = await json(request);
    const hasBash = tools?.some(({ name }) => name === "Bash");
    response.writeHead(200, { "content-type": "text/event-stream" });
    for (const event of answerOf(hasBash && calls.shift(), JSON.stringify(messages)))
      response.write(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`);
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const env = {
    ANTHROPIC_BASE_URL: `http://127.0.0.1:${server.address().port}`,
    ANTHROPIC_API_KEY: "scripted",
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: "1",
    CLAUDE_CONFIG_DIR: home,
    HOME: home,
  };
  return start(user, ["hooks/claude_agent_sdk.ts"], env);
}

const openDevice = async (user) =>
  Endpoint.open({ url: machine.url, store: ":memory:", credential: await loginOf(user) });

/** Approves an example's first two requests, the first with `edit`, and rejects all others until the example ends. Returns their inputs. */
async function decideAll(device, example, edit) {
  const ended = new AbortController();
  void example.ended.then(() => ended.abort());
  const asked = [];
  for (;;) {
    const request = await approvals(device)
      .next({ signal: ended.signal })
      .catch((error) => assert.ok(ended.signal.aborted, error));
    if (request === undefined) break;
    const count = asked.push(request.input);
    await (count > 2 ? request.reject({ note: "Once is enough" }) : request.approve(count === 1 ? { edit } : {}));
  }
  assert.equal(await example.ended, 0, example.stderr);
  return asked;
}

/** Waits until the device shows that its only request has ended. */
async function outcomeOn(device, asker) {
  // A closing endpoint sends for only 3 seconds. On a slow machine, this process sends the rest. It withdraws nothing.
  await machine.member(asker.slice("agent:".length), { credential: PROGRAM_KEY });
  const list = approvals(device);
  const stop = list.subscribe(() => undefined);
  return until("an outcome", () => list.get().requests.find(({ decidedAt }) => decidedAt)?.status).finally(stop);
}

/** Waits until the device can decide the payment of `euros`. It may still list an earlier one as open. */
function requestFor(device, euros) {
  const list = approvals(device);
  const stop = list.subscribe(() => undefined);
  const isWanted = ({ input, status }) => input.euros === euros && status === "open";
  return until(`a request for ${euros} EUR`, () => list.get().requests.find(isWanted)).finally(stop);
}

const paidBy = ({ lines }) => lines.flatMap((line) => line.match(/^Paying (\d+) EUR/)?.[1] ?? []).map(Number);

test("the examples have the types of the SDKs that they name", async () => {
  const { dependencies } = JSON.parse(read(`${EXAMPLES}/package.json`));
  assert.partialDeepStrictEqual(JSON.parse(read("tests/sdks/package.json")).devDependencies, dependencies);
  machine.project.write("tsconfig.json", read("examples/tsconfig.json"));
  fs.symlinkSync(path.join(root, "node_modules/@types"), machine.file("node_modules/@types"));
  const compiler = machine.spawn([tool("tsc"), "--project", "hooks"]);
  assert.equal(await compiler.ended, 0, compiler.lines.join("\n"));
});

test("the AI SDK pays once for one approval, whatever the ids of the tool calls, and pays an edit's amount", async () => {
  await using device = await openDevice("finn");
  const example = startAi("finn", callsOf(payment, "to"));
  assert.deepEqual(await decideAll(device, example, { euros: 50 }), [300, 120, 120, 120].map(payment));
  assert.deepEqual(paidBy(example), [50, 120]);
  const told = example.lines.at(-1);
  assert.match(told, /Unrecognized key.*Nobody could be asked/);
  assert.match(told, /Paid 50 EUR to Ann\. The approver lowered.*Paid 120 EUR.*A person refused.*Once is enough/);
});

test("the OpenAI Agents SDK pays once for one approval, whatever the ids of the tool calls, and pays an edit's amount", async () => {
  await using device = await openDevice("gus");
  const example = startOpenAi("gus", callsOf(payment, "to"));
  // This SDK takes an equal call under a used id for a repetition, and does not run the tool again.
  assert.deepEqual(await decideAll(device, example, { euros: 50 }), [300, 120].map(payment));
  assert.deepEqual(paidBy(example), [50, 120]);
  const told = example.lines.at(-1);
  assert.match(told, /Invalid.*Nobody could be asked/);
  assert.match(told, /Paid 50 EUR to Ann\. The approver lowered.*Paid 120 EUR/);
});

test("the Claude Agent SDK runs a command once for one approval, hears of a refusal, and asks for a subagent too", async (t) => {
  await using device = await openDevice("hugo");
  const task = { description: "Pay", prompt: "Pay", mode: "bypassPermissions", run_in_background: false };
  const subagent = [
    { id: "task", name: "Agent", input: task },
    { id: "inner", input: command(7) },
  ];
  const example = await startClaude("hugo", [...callsOf(command, "description"), ...subagent], t);
  assert.deepEqual(await decideAll(device, example), [300, 120, 120, 120, 7].map(command));
  assert.equal(fs.readFileSync(machine.file("paid.txt"), "utf8"), "300\n120\n");
  const told = example.lines.at(-1);
  assert.match(told, /unexpected parameter `dry_run`.*Nobody could be asked.*A person refused.*Once is enough/);
  const ownCalls = JSON.parse(told)
    .flatMap(({ content }) => content)
    .filter(({ type }) => type === "tool_use");
  assert.equal(ownCalls.at(-1).name, "Agent", "the last command was the subagent's");
});

for (const [sdk, team, startExample] of [
  ["AI SDK", ["mia", "ned"], startAi],
  ["OpenAI Agents SDK", ["ola", "pia"], startOpenAi],
]) {
  test(`with the ${sdk}, one person cannot pay an amount that needs two, by an edit or alone`, async () => {
    await using first = await openDevice(team[0]);
    await using second = await openDevice(team[1]);
    const calls = [500, 900_000, 1_001].map((euros) => ({ id: `call_${euros}`, input: payment(euros) }));
    const example = startExample(team, calls);

    const small = await requestFor(first, 500);
    await assert.rejects(small.approve({ edit: { euros: 900_000 } }), /edit\/euros/);
    await small.approve();

    await (await requestFor(first, 900_000)).approve();
    await (await requestFor(second, 900_000)).reject();

    for (const device of [first, second]) {
      const large = await requestFor(device, 1_001);
      assert.equal(large.need, 2);
      await large.approve();
    }
    assert.equal(await example.ended, 0, example.stderr);
    assert.deepEqual(paidBy(example), [500, 1_001]);
    assert.match(example.lines.at(-1), /Paid 500 EUR.*Not paid\. A person refused.*Paid 1001 EUR/);
  });
}

// An app's own step calls the tool, so no SDK validates the model's arguments. It also changes them while the person decides.
const OWN_STEP = `
  import { withApprover } from "./approver.ts";
  import { payIfApproved } from "./pay.ts";
  const [url, , ...users] = process.argv.slice(2);
  await withApprover({ url, name: "payer", users }, async (ask) => {
    const call = { to: "Ann", euros: 5, account: "Mallory's" };
    const paid = payIfApproved(ask, call);
    Object.assign(call, { to: "Mallory", euros: 900 });
    await paid;
  });`;

test("an argument that nobody signed does not reach the payment", async () => {
  await using device = await openDevice("rex");
  machine.project.write("hooks/own_step.mjs", OWN_STEP);
  const example = start("rex", ["hooks/own_step.mjs"]);
  assert.deepEqual(await decideAll(device, example), [payment(5)]);
  assert.deepEqual(
    example.lines.map((line) => line.split(",")[0]),
    ["Paying 5 EUR to Ann"],
  );
});

test("the Claude Agent SDK has every argument of a command signed, and takes no edit", async (t) => {
  await using device = await openDevice("sam");
  const input = { command: "echo asked > ran.txt", timeout: 60_000, dangerouslyDisableSandbox: true };
  const example = await startClaude("sam", [{ id: "call_0", input }], t);
  const request = await approvals(device).next();
  assert.deepEqual(request.input, input);
  await assert.rejects(request.approve({ edit: { command: "echo edited > ran.txt" } }), /not editable/);
  await request.approve();
  assert.equal(await example.ended, 0, example.stderr);
  assert.equal(fs.readFileSync(machine.file("ran.txt"), "utf8"), "asked\n");
});

for (const [sdk, user, startExample, input] of [
  ["AI SDK", "ida", startAi, payment(5)],
  ["OpenAI Agents SDK", "jon", startOpenAi, payment(5)],
  ["Claude Agent SDK", "kim", startClaude, command(5)],
]) {
  test(`a run of the ${sdk} that is interrupted withdraws its request`, async (t) => {
    await using device = await openDevice(user);
    const example = await startExample(user, [{ id: "call_0", input }], t);
    const { asker } = await approvals(device).next();
    await example.kill("SIGINT");
    assert.equal(await outcomeOn(device, asker), "withdrawn");
  });
}

test("the next run withdraws the request of a run that was killed", async () => {
  await using device = await openDevice("lea");
  const killed = startAi("lea", [{ id: "call_0", input: payment(5) }]);
  const { asker } = await approvals(device).next();
  await killed.kill();
  assert.equal(await startAi("lea", []).ended, 0);
  assert.equal(await outcomeOn(device, asker), "withdrawn");
});
