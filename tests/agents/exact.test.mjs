// Tests that `conclave-agent` either signs its input unchanged or rejects it, whether the input comes from the command
// line, MCP, a program or a webhook.

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { text as readText } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { outlastFetch } from "../support/impatient_fetch.mjs";
import { listen } from "../support/listen.mjs";
import { AGENT, Machine, send, takeMessage } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { root } from "../support/project.mjs";
import { until } from "../support/until.mjs";

const machine = new Machine();
let peer;
before(async () => {
  await machine.start();
  peer = await machine.member("peer");
});
after(() => machine.stop());

const APOLOGY = "Sorry, my reply could not be sent.";
const ORDER = "1917043659912705296";
const WEBHOOK = { CONCLAVE_WEBHOOK_SECRET: `whsec_${Buffer.alloc(32, 7).toString("base64")}` };

/** Asserts which texts and values `agent` has signed and sent to the peer, ignoring the parts that Conclave adds. */
async function assertSigned(agent, expected) {
  const read = async (endpoint, author) => {
    const posts = await Array.fromAsync(endpoint.history(author));
    const parts = posts.flatMap((post) => (post.author === author ? post.content : []));
    return parts.filter(({ value }) => value?.conclave === undefined).map((part) => part.text ?? part.value);
  };
  // The peer certifies a post slightly later than its author does.
  await until("the posts", async () => (await peer.run(read, agent)).length >= expected.length);
  assert.deepEqual(await peer.run(read, agent), expected);
}

test("`parseJsonLossless` rejects JSON that parsing would alter, and reports the path", async () => {
  const { parseJsonLossless } = await import("../../target/agent-package/dist/strict_input_parsing.js");
  for (const [json, message] of [
    [`{"order":${ORDER}}`, /^it\.order .*1917043659912705300.*string/],
    ['[0,{"a":[],"b":0.12345678901234567891}]', /^it\[1\]\.b /],
    ["1e-400", /would become 0/],
    ["1e400", /would become Infinity/],
    ['{"a":{"b":1},"b":2,"\\u0061":3}', /^it\.a occurs twice/],
    ['{"__proto__":{}}', /__proto__/],
    ["{", /is not valid JSON/],
  ]) {
    assert.throws(() => parseJsonLossless("it", json), { message }, json);
  }
  const same = `[1.0,1.50,-0,0e9,100E-2,0.1,0.000001,1e-7,6.02e23,-9007199254740991,"${ORDER}\\"\\\\",{"a":"a"},{"a":1}]`;
  assert.deepEqual(parseJsonLossless("it", same), JSON.parse(same));
});

test("only strict_input_parsing.ts decodes bytes or parses JSON", () => {
  const folder = path.join(root, "apps/agent/src");
  const converts = /JSON\.parse|TextDecoder|\.toString\(\)|stream\/consumers|setEncoding|\.(text|json)\(\)/;
  const files = fs.readdirSync(folder, { recursive: true }).filter((file) => file.endsWith(".ts"));
  assert.deepEqual(
    files.filter((file) => converts.test(fs.readFileSync(path.join(folder, file), "utf8"))),
    ["strict_input_parsing.ts"],
  );
});

test("`send` rejects imprecise numbers, repeated `--data` and invalid UTF-8, and omits null data", async () => {
  const command = `"${process.execPath}" --no-warnings "${AGENT}" --name script --json send peer`;
  for (const [script, problem] of [
    [`${command} --data '{"order":${ORDER}}'`, /--data\.order/],
    [`${command} --data 1 --data 2`, /only once/],
    [`${command} "$(printf 'caf\\351')"`, /UTF-8/],
    [`printf 'caf\\351' | ${command} -`, /UTF-8/],
  ]) {
    const child = machine.spawn(["sh", "-c", script]);
    assert.equal(await child.ended, 1, script);
    assert.match(child.stderr, problem);
  }
  await machine.command("script", "send", "peer", "only text", "--data", "null");
  await assertSigned("agent:script", ["only text"]);
});

test("`send -` signs the text without its byte order mark, in UTF-8 or UTF-16", async () => {
  for (const input of ["\ufeff42.50 EUR", Buffer.from("\ufeff£40", "utf16le"), "a real \ufffd"]) {
    const child = machine.startCommand("piper", ["send", "peer", "-"]);
    child.process.stdin.end(input);
    assert.equal(await child.ended, 0, child.stderr);
  }
  await assertSigned("agent:piper", ["42.50 EUR", "£40", "a real \ufffd"]);
});

test("`send -` refuses endless input at its size limit, without a deployment", async () => {
  const command = `"${process.execPath}" --max-old-space-size=64 "${AGENT}" send peer -`;
  const child = machine.spawn(["sh", "-c", `ulimit -t 10; yes | ${command}`], { env: { CONCLAVE_URL: "" } });
  assert.equal(await child.ended, 1);
  assert.match(child.stderr, /standard input is larger than 128 KiB/);
});

test("lists of names can contain spaces", async () => {
  const known = ["--accept", "none", "--known", "nobody, peer ,"];
  assert.equal((await machine.command("lister", "send", " peer", "hello", ...known)).exit, 0);
  await assertSigned("agent:lister", ["hello"]);
  const { toAddress } = await import("../../target/agent-package/dist/addresses.js");
  assert.deepEqual(["bob, carol", "group:bob ,carol", "user:a, b "].map(toAddress), [
    "group:bob,carol",
    "group:bob,carol",
    "user:a, b ",
  ]);
});

test("the MCP `send` tool rejects imprecise numbers, keys that parsing would drop, and invalid UTF-8", async () => {
  const server = machine.startCommand("raw-host", ["mcp"]);
  let id = 0;
  const request = async (method, params) => {
    server.process.stdin.write(`{"jsonrpc":"2.0","id":${++id},"method":"${method}","params":${params}}\n`, "latin1");
    return JSON.parse(await server.line(new RegExp(`"id":${id}[,}]`))).result;
  };
  const clientInfo = { name: "raw", version: "1" };
  await request("initialize", JSON.stringify({ protocolVersion: "2025-06-18", capabilities: {}, clientInfo }));
  const sendData = (data) =>
    request("tools/call", `{"name":"send","arguments":{"to":"peer","data":${data}},"_meta":{"trace":${ORDER}}}`);
  for (const [data, problem] of [
    [`{"order":${ORDER}}`, /data\.order/],
    // The number as a JavaScript host would send it, already rounded.
    [String(Number(ORDER)), /string/],
    ['{"a":1,"a":2}', /twice/],
    ['{"__proto__":{"a":1}}', /__proto__/],
    ['"caf\xe9"', /UTF-8/],
  ]) {
    const { isError, structuredContent } = await sendData(data);
    assert.equal(isError, true, data);
    assert.match(structuredContent.error.message, problem);
  }
  await sendData("[1.50]");
  await assertSigned("agent:raw-host", [[1.5]]);
});

test("MCP tools treat null optional arguments, and an empty string for `data`, as omitted", async (t) => {
  const server = { command: process.execPath, args: [AGENT, "mcp", "--name", "filler"], env: machine.env };
  const { client, call } = await connect(t, server, REVISIONS["2026-07-28"]);
  const { inputSchema } = (await client.listTools()).tools.find(({ name }) => name === "receive");
  assert.partialDeepStrictEqual(inputSchema.properties.wait_seconds, { description: "0 returns immediately." });
  await call("send", { to: "peer", text: "one", data: null });
  await call("send", { to: "peer", text: "two", data: "" });
  await assertSigned("agent:filler", ["one", "two"]);
  await call("send", { to: "peer", text: null, data: false });
  assert.equal((await call("history", { address: "peer", limit: null, before: null })).posts.length, 3);

  await peer.run(send, ["agent:filler", "three"]);
  const { messages } = await call("receive", { wait_seconds: null, limit: null, from: null, known_only: null });
  assert.partialDeepStrictEqual(messages, [{ text: "three" }]);
});

test("MCP tools reject JSON wrapped in a string, and the error explains how to pass the value", async (t) => {
  const server = { command: process.execPath, args: [AGENT, "mcp", "--name", "quoter"], env: machine.env };
  const { client, call } = await connect(t, server, REVISIONS["2026-07-28"]);
  const rejection = { message: /string that contains JSON.*Call again with the value itself/ };
  for (const data of ['{"order":17}', " [17]", "true", "null", '"a"', '{"order":17', "[{'order': 17}]"])
    await assert.rejects(call("send", { to: "peer", data }), rejection, data);
  const meant = [ORDER, "[urgent] call", { body: '{"order":17}' }];
  for (const data of meant) await call("send", { to: "peer", data });
  await assertSigned("agent:quoter", meant);

  // Discover the arguments from the schemas, so that tools added in the future are covered too.
  const takesAnyJson = (schema) => ["object", "boolean"].every((type) => JSON.stringify(schema).includes(`"${type}"`));
  const tried = [];
  for (const { name, inputSchema } of (await client.listTools()).tools) {
    for (const [key] of Object.entries(inputSchema.properties ?? {}).filter(([, schema]) => takesAnyJson(schema))) {
      await assert.rejects(call(name, { [key]: '{"order":17}' }), rejection, `${name}.${key}`);
      tried.push(`${name}.${key}`);
    }
  }
  assert.ok(tried.includes("send.data"), String(tried));
});

test("`serve --reply` sends an apology instead of program output that is too large or not UTF-8", async () => {
  const program = `case "$(cat)" in
    *latin*) printf 'caf\\351' ;;
    *padded*) printf 'I agree%200000sto nothing' '' ;;
    *spaced*) printf '\\357\\273\\277 a \\n' ;;
    *) echo ${ORDER} ;;
  esac`;
  const server = machine.startCommand("program", ["serve", "--reply", "--exec", program]);
  await server.line(/ready/);
  for (const text of ["order", "latin", "padded", "spaced"]) await peer.run(send, ["agent:program", text]);
  await assertSigned("agent:program", [ORDER, APOLOGY, APOLOGY, " a "]);
  for (const reason of [/UTF-8/, /maximum size/]) await server.line(new RegExp(`reply-dropped.*${reason.source}`));
});

test("a webhook response is decoded with its declared charset, which is never guessed", async (t) => {
  const receiver = http.createServer(async (request, response) => {
    const type = JSON.parse(await readText(request)).data.text;
    response.writeHead(200, { "content-type": type }).end("caf\xe9", "latin1");
  });
  t.after(() => receiver.close().closeAllConnections());
  const args = ["serve", "--reply", "--webhook", await listen(receiver)];
  await machine.startCommand("hook", args, WEBHOOK).line(/ready/);
  const reader = await machine.member("reader");
  for (const type of ["text/plain", "text/plain; charset=ISO-8859-1"]) await reader.run(send, ["agent:hook", type]);
  assert.equal(await reader.run(takeMessage), APOLOGY);
  assert.equal(await reader.run(takeMessage), "café");
});

test("a webhook request can use the full `--timeout`, even beyond the built-in timeout of `fetch`", async (t) => {
  const receiver = http.createServer((_, response) => outlastFetch().then(() => response.end()));
  t.after(() => receiver.close().closeAllConnections());
  const NODE_OPTIONS = `--import=${new URL("../support/impatient_fetch.mjs", import.meta.url)}`;
  const args = ["serve", "--timeout", "900", "--webhook", await listen(receiver)];
  // Let another process own the agent, so that the lowered `fetch` timeout affects only the webhook request.
  await machine.member("patient");
  const server = machine.startCommand("patient", args, { ...WEBHOOK, NODE_OPTIONS });
  await server.line(/ready/);
  await peer.run(send, ["agent:patient", "take your time"]);
  assert.match(await server.line(/acknowledged|failed/), /acknowledged/);
});
