// Approvals through `conclave-agent`, and through the hooks of two model SDKs.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { approvals, requestApproval, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AGENT, Machine } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { root, tool } from "../support/project.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const machine = new Machine();
before(async () => {
  await machine.start({ ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" });
  machine.env.CONCLAVE_CREDENTIAL = PROGRAM_KEY;
  machine.project.write("outbox/quote.pdf", "three chairs");
  machine.project.write("secret.txt", "not for the model");
  fs.symlinkSync(machine.file("secret.txt"), machine.file("outbox/link.txt"));
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

async function device(t, user, store = ":memory:") {
  const endpoint = await Endpoint.open({ url: machine.url, store, credential: await loginOf(user) });
  t.after(endpoint.close);
  return endpoint;
}

/** Waits for the open request with this input. */
const requestOn = (endpoint, input) =>
  until("an open request", async () => {
    const open = (await approvals(endpoint).load()).filter(({ status }) => status === "open");
    return open.find((request) => JSON.stringify(request.input) === JSON.stringify(input));
  });

test("the command resumes by its key, gives 0 only for an approval, and both commands check its receipt", async (t) => {
  const run = (key, input, ...more) =>
    machine.command(
      "shop",
      "request-approval",
      "user:dana@example.org",
      "Buy chairs?",
      "--key",
      key,
      "--input",
      input,
      ...more,
    );
  const order = (...more) => run("order-7", '{"total":1240}', "--file", "outbox/quote.pdf", ...more);
  assert.deepEqual(await order("--timeout", "0"), { exit: 3, status: "open", key: "order-7" });
  const dana = await device(t, "dana@example.org");
  const approved = order();
  await (await requestOn(dana, { total: 1240 })).approve();
  const result = await approved;
  assert.deepEqual(result, { exit: 0, status: "approved", key: "order-7", by: "user:dana@example.org" });
  assert.equal((await machine.command("shop", "status")).unacknowledged, 0);

  // A receipt waits only a while for the outcome and the date. Every repetition makes a new one.
  const { receipt, ...checked } = await until("a green receipt", async () => {
    const { receipt } = await order("--receipt");
    const checked = await machine.command("shop", "verify", receipt, "outbox/quote.pdf");
    assert.equal(checked.exit, 0, JSON.stringify(checked));
    return { receipt, ...checked };
  });
  assert.partialDeepStrictEqual(checked, { decision: "approved", by: result.by, filesMatch: true });
  fs.cpSync(path.join(root, "apps/cli"), machine.file("cli"), { recursive: true });
  // Packing replaces this file in the same way, because it points into the checkout.
  fs.copyFileSync(
    path.join(root, "web-client/ts/rules/util/foreign_error.js"),
    machine.file("cli/shared/foreign_error.mjs"),
  );
  const words = ["verify", receipt, "secret.txt", "--key", checked.fingerprint];
  const outsider = machine.spawn([process.execPath, "cli/conclave.mjs", ...words]);
  assert.equal(await outsider.ended, 5, outsider.stderr);
  assert.match(outsider.lines[0], /^dana@example.org approved “Buy chairs\?” for agent:shop, but a supplied file/);

  const dearer = await run("order-7", '{"total":9240}', "--file", "outbox/quote.pdf");
  assert.deepEqual([dearer.exit, dearer.error.code], [1, "idempotency-conflict"]);
  assert.equal((await run("order-8", '{"total":12345678901234567890}')).error.code, "content-invalid");
  const rejected = run("order-9", "9");
  await (await requestOn(dana, 9)).reject("Too dear");
  assert.partialDeepStrictEqual(await rejected, { exit: 6, status: "rejected", reason: "Too dear" });
});

test("a text that looks like the option for help or for the version does not give 0", async () => {
  for (const text of ["-h", "--help", "-Very urgent"]) {
    const run = machine.spawn([process.execPath, AGENT, "request-approval", "user:dana", text, "--key", "k"]);
    assert.equal(await run.ended, 1, text);
  }
});

test("a model asks only the users of its circle, shows only the files of its folder, and resumes after a restart", async (t) => {
  const args = [AGENT, "mcp", "--name", "model", "--accept", "none", "--known", "user:erin", "--files"];
  const server = { command: process.execPath, args: [...args, machine.file("outbox")], env: machine.env };
  const order = {
    to: "user:erin",
    key: "call-1",
    text: "Buy chairs?",
    input: 3,
    files: ["quote.pdf"],
    wait_seconds: 0,
  };
  const first = await connect(t, server, REVISIONS["2026-07-28"]);
  for (const to of ["user:eve", "agent:erin"])
    await assert.rejects(first.call("request_approval", { ...order, to }), { code: "not-accepted" });
  for (const name of ["../secret.txt", machine.file("secret.txt"), "link.txt"])
    await assert.rejects(first.call("request_approval", { ...order, files: [name] }), { code: "file-refused" });
  assert.equal((await first.call("request_approval", order)).status, "open");
  await first.client.close();

  const erin = await device(t, "erin");
  const { call } = await connect(t, server, REVISIONS["2025-06-18"]);
  const again = { ...order, expires_in_seconds: null, save_receipt: true };
  assert.equal((await call("request_approval", again)).status, "open");
  const request = await requestOn(erin, 3);
  assert.equal(await (await request.files[0].blob()).text(), "three chairs");
  await request.approve();
  const result = await until("the decision", async () => {
    const result = await call("request_approval", { ...again, wait_seconds: 5 });
    return result.status !== "open" && result;
  });
  assert.partialDeepStrictEqual(result, { status: "approved", by: "user:erin" });
  assert.equal(path.dirname(result.receipt), fs.realpathSync(machine.file("outbox")));
  assert.equal((await approvals(erin).load()).length, 1);
});

test("an agent that is asked sees the request's input, and its answer is a decision", async () => {
  await machine.command("boss", "status");
  const waiting = machine.command("boss", "wait");
  const asked = machine.command("clerk", "request-approval", "boss", "Pay?", "--key", "k", "--input", '{"euros":5}');
  const { id, question } = await waiting;
  assert.deepEqual(question.input, { euros: 5 });
  await machine.command("boss", "answer", id, '"approve"');
  assert.partialDeepStrictEqual(await asked, { exit: 0, by: "agent:boss" });
});

test("a served program gets a request, but no hello, decision or outcome", async (t) => {
  const script = `const { text, question } = JSON.parse(fs.readFileSync(0));
    fs.appendFileSync("served.txt", JSON.stringify(text) + "\\n");
    if (question) console.log("approve");`;
  machine.project.write("served.cjs", `const fs = require("node:fs");\n${script}`);
  await machine.command("served", "status");
  machine.spawn([process.execPath, AGENT, "serve", "--name", "served", "--reply", "--exec", "node served.cjs"]);

  const gita = await device(t, "gita");
  t.after(approvals(gita, { from: ["agent:served"] }).subscribe(() => undefined));
  await until("the hello", async () => (await gita.history("agent:served")).total === 1);
  const asked = machine.command("served", "request-approval", "user:gita", "Pay?", "--key", "k", "--input", "1");
  await (await requestOn(gita, 1)).approve();
  assert.equal((await asked).exit, 0);
  assert.equal((await requestApproval(gita, "agent:served", { key: "k", text: "May I?" })).outcome, "approved");
  // A conversation keeps its order, so this comes after all the others.
  await gita.send("agent:served", "Bye");
  const served = () => fs.readFileSync(machine.file("served.txt"), "utf8");
  await until("the last message", () => served().endsWith('"Bye"\n'));
  assert.equal(served(), '"May I?"\n"Bye"\n');
});

test("neither a reader nor a served program gets a retired device's message", async (t) => {
  const [stolen, phone] = [await device(t, "hana"), await device(t, "hana", machine.file("phone.db"))];
  // These endpoints only certify the posts.
  for (const name of ["reader", "follower", "server"]) {
    const store = machine.file(`${name}.db`);
    await using agent = await Endpoint.open({ url: machine.url, name, store, credential: PROGRAM_KEY });
    for (const [author, text] of [
      [stolen, "thief"],
      [phone, "owner"],
    ]) {
      await author.send(agent.address, text);
      await until("the message", async () => (await agent.history(author.address)).total === 1);
    }
  }
  await retireDevice(phone, stolen.address);

  const start = (name, ...words) =>
    machine.spawn([process.execPath, AGENT, "--name", name, "--store", machine.file(`${name}.db`), "--json", ...words]);
  for (const reader of [start("reader", "wait"), start("follower", "wait", "--follow")])
    assert.equal(JSON.parse(await until("a message", () => reader.lines[0])).text, "owner");
  const server = start("server", "serve", "--exec", "cat >> handled.txt");
  await until("both messages", () => server.lines.filter((line) => line.includes("acknowledged")).length === 2);
  assert.equal(JSON.parse(fs.readFileSync(machine.file("handled.txt"), "utf8")).text, "owner");
});

/** Runs before the example. Its model calls `pay` twice, and then repeats the results. */
const SCRIPTED_MODEL = `
import { MockLanguageModelV4 } from "ai/test";
const pay = (euros) => ({ type: "tool-call", toolCallId: "call-" + euros, toolName: "pay", input: JSON.stringify({ euros, to: "Ann" }) });
const doGenerate = async ({ prompt }) => {
  const { role, content } = prompt.at(-1);
  const isDone = role === "tool";
  return {
    content: isDone ? [{ type: "text", text: JSON.stringify(content.map(({ output }) => output)) }] : [pay(120), pay(9000)],
    finishReason: { unified: isDone ? "stop" : "tool-calls" },
    usage: { inputTokens: {}, outputTokens: {} },
    warnings: [],
  };
};
globalThis.AI_SDK_DEFAULT_PROVIDER = { languageModel: () => new MockLanguageModelV4({ doGenerate }) };
`;

test("the examples have the SDKs' types, and that of the AI SDK runs only the approved tool call", async (t) => {
  const read = (file) => fs.readFileSync(path.join(root, file), "utf8");
  const { dependencies } = JSON.parse(read("docs/examples/approval-hooks/package.json"));
  assert.deepEqual(dependencies, JSON.parse(read("tests/sdks/package.json")).devDependencies);
  for (const file of ["tsconfig.json", "ai_sdk.ts", "claude_agent_sdk.ts"])
    machine.project.write(`hooks/${file}`, read(`docs/examples/approval-hooks/${file}`));
  machine.project.write("tsconfig.json", read("docs/examples/tsconfig.json"));
  machine.project.write("hooks/model.mjs", SCRIPTED_MODEL);
  fs.symlinkSync(path.join(root, "tests/sdks/node_modules"), machine.file("hooks/node_modules"));
  fs.symlinkSync(path.join(root, "node_modules/@types"), machine.file("node_modules/@types"));
  const compiler = machine.spawn([tool("tsc"), "--project", "hooks"]);
  assert.equal(await compiler.ended, 0, compiler.lines.join("\n"));

  const finn = await device(t, "finn");
  const words = ["--import", "./hooks/model.mjs", "hooks/ai_sdk.ts", machine.url, "finn", "Pay Ann"];
  const example = machine.spawn([process.execPath, ...words]);
  await Promise.all([
    requestOn(finn, { euros: 120, to: "Ann" }).then((request) => request.approve()),
    requestOn(finn, { euros: 9000, to: "Ann" }).then((request) => request.reject("Too much")),
  ]);
  assert.equal(await example.ended, 0, example.stderr);
  assert.deepEqual(
    JSON.parse(example.lines[0])
      .map(({ value, reason }) => value ?? reason)
      .sort(),
    ["Paid 120 EUR to Ann.", "Too much"],
  );
});
