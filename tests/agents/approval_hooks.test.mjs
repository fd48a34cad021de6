// The examples in docs/examples/approval-hooks, each with its real SDK and a scripted model.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { after, afterEach, before, test } from "node:test";
import { approvals } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DELAYED } from "../support/deployment.mjs";
import { Machine } from "../support/machine.mjs";
import { root, tool } from "../support/project.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const EXAMPLES = "docs/examples/approval-hooks";
const read = (file) => fs.readFileSync(path.join(root, file), "utf8");

/** The model's tool calls, one in each turn: an id of 900 characters, and then three equal calls under one id. */
const CALLS = [{ id: "x".repeat(900), euros: 300 }, ...Array(3).fill({ id: "call_0", euros: 120 })];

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

/**
 * Runs an example to its end. Its user edits the first request, approves the second, and rejects all others.
 * Returns the inputs of the requests, and the example's output.
 */
async function run(user, words, edit, env = {}) {
  await using device = await Endpoint.open({ url: machine.url, store: ":memory:", credential: await loginOf(user) });
  const example = machine.spawn([process.execPath, ...words, machine.url, user, "Pay Ann"], { env });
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
  return { asked, lines: example.lines };
}

/** Runs an example with the tool `pay`, after a script that installs its model. */
async function runPayer(user, example, model, env) {
  machine.project.write(`hooks/${user}.mjs`, `const calls = ${JSON.stringify(CALLS)};\n${model}`);
  const { asked, lines } = await run(user, ["--import", `./hooks/${user}.mjs`, `hooks/${example}`], { euros: 50 }, env);
  const paid = lines.flatMap((line) => line.match(/^Paying (\d+) EUR/)?.[1] ?? []).map(Number);
  return { asked: asked.map(({ euros }) => euros), paid, told: lines.at(-1) };
}

test("the examples have the types of the SDKs that they name", async () => {
  const { dependencies } = JSON.parse(read(`${EXAMPLES}/package.json`));
  assert.deepEqual(dependencies, JSON.parse(read("tests/sdks/package.json")).devDependencies);
  machine.project.write("tsconfig.json", read("docs/examples/tsconfig.json"));
  fs.symlinkSync(path.join(root, "node_modules/@types"), machine.file("node_modules/@types"));
  const compiler = machine.spawn([tool("tsc"), "--project", "hooks"]);
  assert.equal(await compiler.ended, 0, compiler.lines.join("\n"));
});

test("the AI SDK pays once for one approval, whatever the ids of the tool calls, and pays an edit's amount", async () => {
  const model = `
    import { MockLanguageModelV4 } from "ai/test";
    const doGenerate = async ({ prompt }) => {
      const call = calls.shift();
      const input = JSON.stringify({ to: "Ann", euros: call?.euros });
      return {
        content: [call ? { type: "tool-call", toolCallId: call.id, toolName: "pay", input } : { type: "text", text: JSON.stringify(prompt) }],
        finishReason: { unified: call ? "tool-calls" : "stop" },
        usage: { inputTokens: {}, outputTokens: {} },
        warnings: [],
      };
    };
    globalThis.AI_SDK_DEFAULT_PROVIDER = { languageModel: () => new MockLanguageModelV4({ doGenerate }) };`;
  const { told, ...result } = await runPayer("finn", "ai_sdk.ts", model);
  assert.deepEqual(result, { asked: [300, 120, 120, 120], paid: [50, 120] });
  assert.match(told, /Paid 50 EUR to Ann\. The approver lowered.*Paid 120 EUR.*Not paid: Once is enough/);
});

test("the OpenAI Agents SDK pays once for one approval, whatever the ids of the tool calls, and pays an edit's amount", async () => {
  const model = `
    import { setDefaultModelProvider, Usage } from "@openai/agents";
    const getResponse = async ({ input }) => {
      const call = calls.shift();
      const item = call
        ? { type: "function_call", callId: call.id, name: "pay", arguments: JSON.stringify({ to: "Ann", euros: call.euros }) }
        : { type: "message", role: "assistant", content: [{ type: "output_text", text: JSON.stringify(input) }] };
      return { usage: new Usage(), output: [{ ...item, status: "completed" }] };
    };
    setDefaultModelProvider({ getModel: () => ({ getResponse }) });`;
  const { told, ...result } = await runPayer("gus", "openai_agents.ts", model, { OPENAI_AGENTS_DISABLE_TRACING: "1" });
  // This SDK takes an equal call under a used id for a repetition, and does not run the tool again.
  assert.deepEqual(result, { asked: [300, 120], paid: [50, 120] });
  assert.match(told, /Paid 50 EUR to Ann\. The approver lowered.*Paid 120 EUR/);
});

const payCommand = (euros) => `echo ${euros} >> paid.txt`;

/** The events of one streamed answer of Anthropic's Messages API: a call of the tool `Bash`, or else a text. */
function answerOf(call) {
  const usage = { input_tokens: 1, output_tokens: 1 };
  const [block, delta] = call
    ? [
        { type: "tool_use", id: call.id, name: "Bash", input: {} },
        { type: "input_json_delta", partial_json: JSON.stringify({ command: payCommand(call.euros) }) },
      ]
    : [
        { type: "text", text: "" },
        { type: "text_delta", text: "Done." },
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

test("the Claude Agent SDK runs a command once for one approval, whatever the ids of the tool calls, and runs an edit", async (t) => {
  const calls = [...CALLS];
  const server = http.createServer(async (request, response) => {
    if (request.method !== "POST" || !/^\/v1\/messages(\?|$)/.test(request.url)) return response.writeHead(404).end();
    // The SDK also asks the model for other things, and then offers no tools.
    const hasBash = (await json(request)).tools?.some(({ name }) => name === "Bash");
    response.writeHead(200, { "content-type": "text/event-stream" });
    for (const event of answerOf(hasBash && calls.shift()))
      response.write(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`);
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const env = {
    ANTHROPIC_BASE_URL: `http://127.0.0.1:${server.address().port}`,
    ANTHROPIC_API_KEY: "scripted",
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: "1",
    CLAUDE_CONFIG_DIR: machine.file("claude"),
    HOME: machine.file("claude"),
  };
  fs.mkdirSync(env.HOME);
  const { asked, lines } = await run("hugo", ["hooks/claude_agent_sdk.ts"], { command: payCommand(50) }, env);
  assert.deepEqual(lines, ["Done."]);
  assert.deepEqual(
    asked.map(({ command }) => command),
    [300, 120, 120, 120].map(payCommand),
  );
  assert.equal(fs.readFileSync(machine.file("paid.txt"), "utf8"), "50\n120\n");
});
