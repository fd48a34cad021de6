// Runs the packed `conclave check` against the starter app and the plain backend. A proxy simulates Cloudflare's
// faults. No latency is added to the link, because the command only measures it.

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { pipeline } from "node:stream";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { listen } from "../support/listen.mjs";
import { UserMachine, waitForExit, pressCtrlC } from "../support/release.mjs";

const USER = "dana@example.org";
const COOKIE = { CONCLAVE_COOKIE: `stand-in-user=${USER}` };
const AGENT = ["--agent", "assistant"];
const API_KEY = "k".repeat(32);
const OPERATOR_TOKEN = "o".repeat(32);
const OPERATOR = { CONCLAVE_OPERATOR_TOKEN: OPERATOR_TOKEN };

/** The starter's Worker, with routes that break its bucket and its webhooks. */
const BREAKABLE = `
import app, { Assistant as Plain } from "./index.ts";
export * from "./index.ts";
let losesWebhooks = false;
export class Assistant extends Plain {
  conclaveWebhook(request) { return losesWebhooks ? 204 : super.conclaveWebhook(request); }
}
const ROUTES = {
  "/api/lose-webhooks": () => (losesWebhooks = true),
  "/api/lose-bucket": (env) => {
    Object.getPrototypeOf(env.ConclaveArchive).put = async () => {
      throw new Error("put: The specified bucket does not exist. (10006)");
    };
    return true;
  },
};
export default {
  async fetch(request, env, ctx) {
    const { pathname } = new URL(request.url);
    return pathname in ROUTES ? Response.json(await ROUTES[pathname](env)) : app.fetch(request, env, ctx);
  },
};`;

const user = new UserMachine();
let testing;

before(async () => {
  await user.initStarter();
  testing = await import(pathToFileURL(user.file("node_modules/conclave/testing/index.mjs")).href);
});
after(() => user.stop());

function start(variables, ...words) {
  const { env } = user;
  user.env = { ...env, ...variables };
  const child = user.start(["check", ...words]);
  user.env = env;
  return child;
}

/**
 * Runs `conclave check` and returns its report. `verdicts` maps each step to its fault, or to its outcome if there is
 * no fault.
 */
async function check(code, variables, ...words) {
  const child = start(variables, "--json", ...words);
  const output = await waitForExit(child, code);
  for (const secret of [USER, ...Object.values(variables)]) assert.ok(!output.includes(secret), output);
  const report = JSON.parse(child.lines.join("\n"));
  const verdicts = Object.fromEntries(report.results.map(({ step, outcome, fault }) => [step, fault ?? outcome]));
  return { ...report, verdicts, output };
}

const STEPS = ["reach", "publish", "stream", "socket", "agent", "post", "file", "webhook"];

/** Asserts that the steps have the `expected` verdicts, in order, and that any remaining steps were skipped. */
function assertVerdicts({ verdicts, output }, ...expected) {
  assert.deepEqual(verdicts, Object.fromEntries(STEPS.map((step, at) => [step, expected[at] ?? "skipped"])), output);
}

/**
 * Starts a proxy in front of `target`. A request is not forwarded if `answer(request, response)` returns true.
 * `onSocket(client, upstream)` is called for each WebSocket.
 */
async function proxy(t, target, { answer, onSocket }) {
  const server = http.createServer((request, response) => {
    if (answer?.(request, response)) return;
    const upstream = http.request(target + request.url, { method: request.method, headers: request.headers }, (from) =>
      from.on("error", () => response.destroy()).pipe(response.writeHead(from.statusCode, from.headers)),
    );
    request.pipe(upstream);
    response.on("close", () => upstream.destroy());
    upstream.on("error", () => response.destroy());
  });
  server.on("upgrade", ({ url, headers }, client) => {
    const upstream = net.connect(Number(new URL(target).port), "127.0.0.1");
    const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    upstream.write(`GET ${url} HTTP/1.1\r\n${fields.join("")}\r\n`);
    pipeline(client, upstream, client, () => undefined);
    onSocket?.(client, upstream);
  });
  t.after(() => server.close().closeAllConnections());
  return listen(server);
}

describe("conclave check, on the starter app", () => {
  let app;

  before(async () => {
    user.write("worker/breakable.js", BREAKABLE);
    const main =
      '"main": "worker/breakable.js", "r2_buckets": [{ "binding": "ConclaveArchive", "bucket_name": "files" }]';
    user.write("wrangler.jsonc", user.read("wrangler.jsonc").replace('"main": "worker/index.ts"', main));
    app = await testing.startApp({ config: user.file("wrangler.jsonc"), vars: OPERATOR });
  });
  after(() => app?.stop());

  test("`check` passes every step with a previously unused agent, and retires its test devices", async () => {
    const report = await check(0, { ...COOKIE, ...OPERATOR }, app.url, ...AGENT);
    assertVerdicts(report, ...STEPS.map(() => "ok"));
    assert.equal(report.left.filter((item) => item.startsWith("the retired device")).length, 2);
  });

  test("`check --verbose` logs calls and posts but omits the cookie and the user id", async () => {
    const { output } = await check(0, COOKIE, app.url, "--verbose");
    assert.match(output, /HTTP response path=\S+ status=200[^]*own post certified/);
  });

  test("`check` reports a missing login, and suggests the right URL if the prefix is missing", async () => {
    assertVerdicts(await check(1, {}, app.url), "ok", "no-login");
    const report = await check(1, {}, app.origin);
    assertVerdicts(report, "wrong-prefix");
    assert.ok(report.results[0].advice.includes(app.url));
  });

  test("`check` still retires its test devices when interrupted with Ctrl-C", async () => {
    const child = start(COOKIE, app.url, ...AGENT);
    await child.line(/^file +ok/);
    assert.equal(await pressCtrlC(child), 130);
    assert.match(child.lines.join("\n"), /webhook +skipped +interrupted[^]*(the retired device[^]*){2}/);
  });

  test("`check` reports a missing bucket and an agent that webhooks fail to wake", async () => {
    await app.fetch("/api/lose-bucket");
    await app.fetch("/api/lose-webhooks");
    const report = await check(1, COOKIE, app.url, ...AGENT, "--timeout", "15");
    assertVerdicts(report, "ok", "ok", "ok", "ok", "skipped", "ok", "missing-bucket", "agent-asleep");
  });
});

describe("conclave check, on the plain backend", () => {
  const KEY = { CONCLAVE_CREDENTIAL: API_KEY };
  let backend;

  before(async () => {
    const vars = {
      CONCLAVE_AUTH_ENABLED: "true",
      CONCLAVE_AUTH_API_KEY_app: API_KEY,
      CONCLAVE_OPERATOR_TOKEN: OPERATOR_TOKEN,
      CONCLAVE_REGISTRY_POLICY: "token",
    };
    backend = await testing.startBackend({ vars });
  });
  after(() => backend?.stop());

  test("`check` uses the secrets saved by `deploy`, and skips the steps that need an agent", async (t) => {
    const secrets = { CONCLAVE_AUTH_API_KEY_app: API_KEY, CONCLAVE_OPERATOR_TOKEN: OPERATOR_TOKEN };
    user.write(".conclave/secrets/plain.json", JSON.stringify({ origins: [backend.origin], secrets }));
    t.after(() => fs.rmSync(user.file(".conclave/secrets"), { recursive: true }));
    const output = await waitForExit(start({}, backend.url));
    assert.match(output, /^post +ok +first \d+ ms[^]*^webhook +skipped +needs --agent[^]*^6 ok, 0 failed, 2 skipped/m);
    assert.match(output, /backend \d+\.\d+\.\d+[^]*the name check-\w+, which stays registered/);
  });

  test("`check` reports a wrong credential and an unreachable address", async () => {
    assertVerdicts(await check(1, { CONCLAVE_CREDENTIAL: "w".repeat(32) }, backend.url), "ok", "wrong-login");
    const server = net.createServer();
    const url = await listen(server);
    server.close();
    assertVerdicts(await check(1, {}, url), "unreachable");
  });

  test("`check` recognises Cloudflare error pages, even if a retry succeeds", async (t) => {
    for (const [fault, status, body, headers, times] of [
      ["challenge", 403, "<title>Just a moment...</title>", { "cf-mitigated": "challenge" }, Infinity],
      ["daily-limit", 429, "error code: 1027", {}, Infinity],
      ["cpu-limit", 503, "error code: 1102", {}, 1],
    ]) {
      let count = 0;
      const answer = (_, response) =>
        count++ < times && response.writeHead(status, { ...headers, "cf-ray": "8f2b-AMS" }).end(body);
      const report = await check(1, KEY, await proxy(t, backend.url, { answer }));
      assertVerdicts(report, fault);
      assert.equal(report.versions.cloudflare, "AMS");
    }
  });

  test("`check` reports a buffered stream and a refused WebSocket", async (t) => {
    const answer = (request) => request.url.endsWith("/SubscribeStatic");
    const url = await proxy(t, backend.url, { answer, onSocket: (client) => client.destroy() });
    assertVerdicts(await check(1, KEY, url, "--timeout", "5"), "ok", "ok", "buffered-stream", "no-socket");
  });

  test("`check` reports a WebSocket that is cut off, as happens at the free plan's CPU limit", async (t) => {
    // Cut the socket at the sixth chunk, during the deliveries. The handshake and the stream's start take at most four
    // chunks, and each delivery takes one more.
    let chunks = 0;
    const onSocket = (client, upstream) => upstream.on("data", () => ++chunks === 6 && client.destroy());
    assertVerdicts(await check(1, KEY, await proxy(t, backend.url, { onSocket })), "ok", "ok", "ok", "stream-cut");
  });

  test("`check` redacts a credential that the server echoes back", async (t) => {
    const answer = ({ url }, response) =>
      url.endsWith("/Publish") &&
      response.writeHead(200, { "grpc-status": 16, "grpc-message": `not ${API_KEY}` }).end();
    const report = await check(1, KEY, await proxy(t, backend.url, { answer }));
    assert.match(report.results[1].seen, /not \[hidden\]/);
  });

  test("`check` refuses to send a credential to a remote URL without TLS", async () => {
    assert.match(await waitForExit(start(KEY, "http://app.example"), 2), /must start with https/);
  });
});
