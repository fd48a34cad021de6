// Approvals through the commands and the MCP tools of `conclave-agent`.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { approvals, requestApproval, submitApproval } from "../../target/approvals-package/dist/index.js";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DELAYED } from "../support/deployment.mjs";
import { AGENT, Machine } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const machine = new Machine();
before(async () => {
  await machine.start({ ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" }, DELAYED);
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

/** Opens a program that stays online. */
async function program(t, name) {
  const endpoint = await Endpoint.open({ url: machine.url, name, store: ":memory:", credential: PROGRAM_KEY });
  t.after(endpoint.close);
  return endpoint;
}

const nextOn = (endpoint) => approvals(endpoint).next();

test("the command resumes by its key, gives 0 only for an approval, and checks its receipt against an expectation", async (t) => {
  const shop = (...words) => machine.command("shop", ...words);
  const run = (key, input, ...more) =>
    shop("request-approval", "user:dana@example.org", "Buy chairs?", "--key", key, "--input", input, ...more);
  const order = (...more) => run("order-7", '{"total":1240}', "--file", "outbox/quote.pdf", ...more);
  assert.partialDeepStrictEqual(await order("--timeout", "0"), { exit: 3, status: "open", key: "order-7" });
  const dana = await device(t, "dana@example.org");
  const approved = order();
  await (await nextOn(dana)).approve();
  const decisions = [{ by: "user:dana@example.org", verdict: "approve" }];
  assert.partialDeepStrictEqual(await approved, { exit: 0, status: "approved", decisions, wasStored: false });

  const { receipt, ...repeated } = await order("--receipt");
  assert.partialDeepStrictEqual(repeated, { exit: 0, wasStored: true });
  const verify = (expect) => shop("verify", receipt, "outbox/quote.pdf", "--expect", JSON.stringify(expect));
  const expect = { asker: "agent:shop", to: "user:dana@example.org", key: "order-7", input: { total: 1240 } };
  assert.partialDeepStrictEqual(await verify(expect), { exit: 0, outcome: "approved", decisions });
  const other = await verify({ ...expect, input: { total: 9240 } });
  assert.partialDeepStrictEqual(other, { exit: 1, error: { code: "unexpected-receipt" } });

  const dearer = await run("order-7", '{"total":9240}', "--file", "outbox/quote.pdf");
  assert.deepEqual([dearer.exit, dearer.error.code], [1, "idempotency-conflict"]);
  assert.equal((await run("order-8", '{"total":12345678901234567890}')).error.code, "content-invalid");
  const rejected = run("order-9", "9");
  await (await nextOn(dana)).reject({ note: "Too dear" });
  assert.partialDeepStrictEqual(await rejected, { exit: 6, status: "rejected", decisions: [{ note: "Too dear" }] });
});

test("a program decides by command, and its edit gives 0 to no command that has not expected one", async () => {
  await machine.command("boss", "status");
  const waiting = machine.command("boss", "wait-approval");
  const terms = ["--key", "k", "--input", '{"euros":80}', "--editable", '{"euros":{"type":"number","maximum":80}}'];
  const asked = machine.command("clerk", "request-approval", "boss", "Pay?", ...terms, "--receipt");
  const { id, ...request } = await waiting;
  assert.partialDeepStrictEqual(request, { exit: 0, asker: "agent:clerk", text: "Pay?", input: { euros: 80 } });
  const approve = (edit) => machine.command("boss", "approve", id, "--edit", edit);
  assert.equal((await approve('{"euros":800}')).error.code, "content-invalid");
  const outside = machine.startCommand("boss", ["approve", id, "--accept", "none", "--known", "shop"]);
  assert.equal(await outside.ended, 1);
  assert.match(outside.stderr, /not-received/);
  assert.equal((await approve('{"euros":50}')).exit, 0);

  const { receipt, ...result } = await asked;
  assert.partialDeepStrictEqual(result, { exit: 7, status: "edited", input: { euros: 50 } });
  assert.match(result.warning, /NOT approved as asked/);
  const clerk = async (...words) => (await machine.command("clerk", ...words)).exit;
  assert.equal(await clerk("find-approval", "k"), 7);
  assert.equal(await clerk("verify", receipt), 7);
  const expect = { asker: "agent:clerk", to: "agent:boss", input: { euros: 50 } };
  assert.equal(await clerk("verify", receipt, "--expect", JSON.stringify(expect)), 1);
  assert.equal(await clerk("verify", receipt, "--expect", JSON.stringify({ ...expect, outcome: "edited" })), 0);
});

test("the commands ask a team, withdraw and list, and show nothing of addressees outside the allowlist", async (t) => {
  const ann = await device(t, "ann");
  const ben = await device(t, "ben");
  const desk = (...words) => machine.command("desk", ...words);
  const ask = (key, ...more) =>
    desk("request-approval", "user:ann", "Refund?", "--also", "user:ben", "--need", "2", "--key", key, ...more);
  const onlyAnn = ["--accept", "none", "--known", "user:ann"];
  assert.equal((await ask("both", ...onlyAnn)).error.code, "not-accepted");
  const asked = ask("both");
  for (const member of [ann, ben]) await (await nextOn(member)).approve();
  const { exit, decisions } = await asked;
  assert.deepEqual([exit, decisions.map(({ by }) => by).sort()], [0, ["user:ann", "user:ben"]]);
  assert.partialDeepStrictEqual(await desk("withdraw-approval", "both"), { exit: 6, status: "approved" });

  assert.partialDeepStrictEqual(await desk("find-approval", "both", "--name", "agent:desk"), {
    addressees: ["user:ann", "user:ben"].map((address) => ({ address, state: "decided" })),
  });

  assert.equal((await ask("unpaid", "--caused-by", "group:a,b")).error.code, "invalid-address");
  assert.equal((await ask("cancelled", "--timeout", "0", "--caused-by", "user:kim")).exit, 3);
  for (const verb of ["find-approval", "withdraw-approval"])
    assert.equal((await desk(verb, "cancelled", ...onlyAnn)).error.code, "not-accepted");
  const withdrawn = await desk("withdraw-approval", "cancelled", "--note", "Cancelled");
  assert.partialDeepStrictEqual(withdrawn, { exit: 0, status: "withdrawn", note: "Cancelled" });
  await until("the withdrawal on a device, while the asker is not running", async () =>
    (await approvals(ann).load()).requests.some(({ status }) => status === "withdrawn"),
  );

  const list = async (...words) => {
    const child = machine.startCommand("desk", ["list-approvals", ...words]);
    assert.equal(await child.ended, 0, child.stderr);
    return child.lines.map((line) => JSON.parse(line).key);
  };
  assert.deepEqual(await list(), ["both", "cancelled"]);
  assert.deepEqual(await list("--since", withdrawn.askedAt), ["cancelled"]);
  assert.deepEqual(await list(...onlyAnn), []);
  const typo = await desk("request-approval", "user:Ann", "Refund?", "--key", "typo", "--timeout", "0");
  assert.deepEqual(typo.addressees, [{ address: "user:Ann", state: "no-device" }]);
  assert.deepEqual(await list("--to", "user:Ann"), ["typo"]);
});

test("a reader can wait for the messages of one user", async (t) => {
  await machine.command("porter", "status");
  const waiting = machine.command("porter", "wait", "--from", "user:ivo", "--timeout", "60");
  for (const user of ["hal", "ivo"]) await (await device(t, user)).send("agent:porter", `I am ${user}`);
  assert.equal((await waiting).text, "I am ivo");
});

test("a text that looks like the option for help or for the version does not give 0", async () => {
  for (const text of ["-h", "--help", "-Very urgent"]) {
    const run = machine.spawn([process.execPath, AGENT, "request-approval", "user:dana", text, "--key", "k"]);
    assert.equal(await run.ended, 1, text);
  }
});

test("a model asks only the users on its allowlist, shows only the files of its folder, and resumes after a restart", async (t) => {
  const args = [AGENT, "mcp", "--name", "model", "--accept", "none", "--known", "user:erin", "--files"];
  const server = { command: process.execPath, args: [...args, machine.file("outbox")], env: machine.env };
  const order = {
    to: ["user:erin"],
    key: "order-1",
    text: "Buy chairs?",
    input: 3,
    files: ["quote.pdf"],
    wait_seconds: 0,
  };
  const first = await connect(t, server, REVISIONS["2026-07-28"]);
  for (const to of [["user:erin", "user:eve"], ["agent:erin"]])
    await assert.rejects(first.call("request_approval", { ...order, to }), { code: "not-accepted" });
  for (const name of ["../secret.txt", machine.file("secret.txt"), "link.txt"])
    await assert.rejects(first.call("request_approval", { ...order, files: [name] }), { code: "file-refused" });
  assert.equal((await first.call("request_approval", order)).status, "open");
  await first.client.close();

  const erin = await device(t, "erin");
  const { call } = await connect(t, server, REVISIONS["2025-06-18"]);
  const again = { ...order, expires_in_seconds: null, save_receipt: true };
  assert.equal((await call("request_approval", again)).status, "open");
  const request = await nextOn(erin);
  assert.equal(await (await request.files[0].blob()).text(), "three chairs");
  await request.approve();
  const result = await until("the decision", async () => {
    const result = await call("request_approval", { ...again, wait_seconds: 5 });
    return result.status !== "open" && result;
  });
  assert.partialDeepStrictEqual(result, { status: "approved", decisions: [{ by: "user:erin" }] });
  assert.equal(path.dirname(result.receipt), fs.realpathSync(machine.file("outbox")));
  assert.equal((await approvals(erin).load()).requests.length, 1);

  const expected = { receipt: result.receipt, asker: "model", to: order.to, key: order.key, input: 3 };
  assert.equal((await call("verify_receipt", expected)).verified, true);
  await assert.rejects(call("verify_receipt", { ...expected, input: 4 }), { code: "unexpected-receipt" });
  await call("request_approval", { ...order, key: "order-2" });
  assert.equal((await call("withdraw_approval", { key: "order-2", note: null })).status, "withdrawn");
  assert.partialDeepStrictEqual(await call("find_approval", { key: "order-1" }), {
    status: "approved",
    wasStored: true,
    addressees: [{ address: "user:erin", state: "decided" }],
  });
  assert.deepEqual((await call("list_approvals", { to: "user:eve" })).approvals, []);
  const page = await call("list_approvals", { limit: 1 });
  const rest = await call("list_approvals", { since: page.next, status: null });
  assert.deepEqual(
    [page, rest].map(({ approvals }) => approvals.map(({ key }) => key)),
    [["order-1"], ["order-2"]],
  );
});

test("a model decides the requests of the agents on its allowlist, and gets none of their posts as a message", async (t) => {
  const friend = await program(t, "friend");
  const stranger = await program(t, "stranger");
  const start = (...words) => {
    const args = [AGENT, "mcp", "--name", "judge", "--files", machine.file("outbox"), ...words];
    return connect(t, { command: process.execPath, args, env: machine.env }, REVISIONS["2026-07-28"]);
  };
  // An earlier run lets the stranger in.
  const open = await start();
  await open.call("status");
  await submitApproval(stranger, "agent:judge", { key: "k", text: "Trust me?" });
  const [unwanted] = (await open.call("receive_approvals")).requests;
  assert.partialDeepStrictEqual(unwanted, { asker: "agent:stranger", known: false });
  await open.client.close();

  const { call } = await start("--accept", "none", "--known", "friend");
  await call("status");
  const terms = {
    input: { euros: 80 },
    editable: { euros: { type: "number" } },
    files: [new File(["a bill"], "b.txt")],
  };
  const asked = requestApproval(friend, "agent:judge", { key: "k", text: "Pay?", ...terms });
  await until("the request's post", async () => (await call("history", { address: "friend" })).total === 1);
  assert.deepEqual((await call("receive", { wait_seconds: 0 })).messages, []);
  assert.equal((await call("status")).unacknowledged, 0);
  const [{ id, asker }, ...others] = (await call("receive_approvals")).requests;
  assert.deepEqual([asker, others], ["agent:friend", []]);
  await assert.rejects(call("decide_approval", { id: unwanted.id, verdict: "approve" }), { code: "not-received" });
  await assert.rejects(call("save_approval", { id: unwanted.id }), { code: "not-received" });
  assert.equal(fs.readFileSync((await call("save_approval", { id })).files[0], "utf8"), "a bill");
  await call("decide_approval", { id, verdict: "approve", edit: { euros: 50 }, note: null });
  assert.partialDeepStrictEqual(await asked, { outcome: "edited", input: { euros: 50 } });
  await until("the receipt", async () => (await call("save_approval", { id })).receipt);
});

test("a served program gets no hello, request, decision or outcome, and its agent can still decide", async (t) => {
  const script = `fs.appendFileSync("served.txt", JSON.stringify(JSON.parse(fs.readFileSync(0)).text) + "\\n");`;
  machine.project.write("served.cjs", `const fs = require("node:fs");\n${script}`);
  await machine.command("served", "status");
  const words = ["serve", "--name", "served", "--reply", "--exec", "node served.cjs"];
  await machine.spawn([process.execPath, AGENT, ...words]).line(/is waiting/);

  const gita = await device(t, "gita");
  const list = approvals(gita, { from: ["agent:served"] });
  const asked = machine.command("served", "request-approval", "user:gita", "Pay?", "--key", "k");
  await (await list.next()).approve();
  assert.equal((await asked).exit, 0);
  const result = requestApproval(gita, "agent:served", { key: "k", text: "May I?" });
  const { id } = await machine.command("served", "wait-approval");
  assert.equal((await machine.command("served", "reject", id, "--note", "No")).exit, 0);
  assert.partialDeepStrictEqual(await result, { outcome: "rejected", decisions: [{ note: "No" }] });
  // A conversation keeps its order, so this comes after all the others.
  await gita.send("agent:served", "Bye");
  const served = () => fs.existsSync(machine.file("served.txt")) && fs.readFileSync(machine.file("served.txt"), "utf8");
  assert.equal(await until("the last message", served), '"Bye"\n');
});

test("an id that begins with a hyphen is not read as an option, and an option's value stays with its option", async () => {
  // `-V` would print the version, and exit with 0.
  const id = `-V${"a".repeat(41)}`;
  const { error } = await machine.command("served", "reject", "--note", `-${"b".repeat(42)}`, id);
  assert.partialDeepStrictEqual(error, {
    code: "not-received",
    message: `this agent has got no request with the id ${id}`,
  });
});

test("neither a reader nor a served program gets a retired device's message", async (t) => {
  const stolen = await device(t, "hana");
  const phone = await device(t, "hana", machine.file("phone.db"));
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
