// Tests the messages that the client and the CLI produce for network failures. They must give the root cause and what
// to do about it, without revealing secrets.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import { test } from "node:test";
import { inspect } from "node:util";
import { Backend } from "../../target/client-package/dist/backend.js";
import { describeError, Endpoint } from "../../target/client-package/dist/node.js";
import { expectFailure } from "../support/backend_client.mjs";
import { listen } from "../support/listen.mjs";
import { root, tool } from "../support/project.mjs";

async function start(t, server) {
  t.after(() => server.close().closeAllConnections());
  return listen(server);
}

async function untrusted(t) {
  const pem = fs.readFileSync(new URL("../fixtures/self_signed.pem", import.meta.url));
  return (await start(t, https.createServer({ key: pem, cert: pem }))).replace("http:", "https:");
}

/** Runs a program and returns its stdout followed by its stderr. */
const run = ([program, ...args], env) =>
  new Promise((resolve) =>
    execFile(program, args, { cwd: root, env }, (_, stdout, stderr) => resolve(stdout + stderr)),
  );
const node = (args, env) => run([process.execPath, ...args], env);

/** The URL of a closed port. No test listens on a port below 1024, and `fetch` does not block port 2. */
const CLOSED = "http://127.0.0.1:2";

const messageAt = async (url, options) => (await expectFailure(() => Backend.connect({ url, ...options }))).message;

test("a closed port, an untrusted certificate and a port without TLS each get their own advice", async (t) => {
  const plain = await start(t, http.createServer());
  const urls = [CLOSED, await untrusted(t), plain.replace("http:", "https:")];
  const [closed, unknown, withoutTls] = await Promise.all(urls.map((url) => messageAt(url)));
  assert.match(closed, /ECONNREFUSED 127\.0\.0\.1:2\. Nothing is listening/);
  assert.match(unknown, /self-signed certificate.*NODE_EXTRA_CA_CERTS/);
  assert.match(withoutTls, /try http:\/\//);
});

test("errors explain that the HTTPS_PROXY refused or was not used, without revealing its password", async (t) => {
  const proxy = http.createServer().on("connect", (_, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
  const HTTPS_PROXY = (await start(t, proxy)).replace("//", "//user:hunter2@");
  const script = `const { Backend } = await import("./target/client-package/dist/backend.js");
    await Backend.connect({ url: "https://127.0.0.1:2" }).catch((error) => console.log(error.message));`;
  const [used, unused] = await Promise.all(
    [{ NODE_USE_ENV_PROXY: "1" }, {}].map((env) =>
      node(["--input-type=module", "-e", script], { HTTPS_PROXY, ...env }),
    ),
  );
  assert.match(used, /403.*The proxy refused/);
  assert.match(unused, /HTTPS_PROXY is set.*NODE_USE_ENV_PROXY=1/);
  assert.doesNotMatch(used + unused, /hunter2/);
});

test("errors do not leak secrets from the URL or from a custom `fetch` error", async () => {
  for (const url of ["https://user:hunter2@host", "https://user:hunter2@ho st", "hunter2@host", "/?hunter2"])
    assert.doesNotMatch(inspect(await expectFailure(() => Backend.connect({ url })), { depth: null }), /hunter2/);
  const fetch = (_, { headers }) => Promise.reject(new Error(`refused ${headers["x-login"]}`));
  assert.match(await messageAt(CLOSED, { fetch, headers: { "x-login": "hunter2" } }), /refused \[hidden\]/);
});

test("the CLI explains an untrusted certificate and omits the password when it prints a URL", async (t) => {
  const status = (url) =>
    node(["apps/cli/conclave.mjs", "operate", "status", "--url", url], { CONCLAVE_OPERATOR_TOKEN: "a-token" });
  assert.match(await status(await untrusted(t)), /self-signed certificate.*NODE_EXTRA_CA_CERTS/);
  assert.match(await status("http://user:hunter2@conclave.example/?key=hunter2"), /"http:\/\/conclave\.example\/"/);
});

test("the client refuses to send secrets to a remote host over plain HTTP", async () => {
  const fetch = async () => new Response(null, { status: 404 });
  const open = (url, secret) => Endpoint.open({ url, name: "ann", store: ":memory:", fetch, ...secret });
  for (const url of ["http://10.0.0.1", "http://127.0.0.1.example", "http://localhost.example"]) {
    for (const secret of [{ credential: "key" }, { headers: { cookie: "login" } }, { admissionToken: "token" }])
      await assert.rejects(open(url, secret), { code: "invalid-options", message: /must start with https/ });
    assert.match(await messageAt(url, { fetch, credential: () => "key" }), /must start with https/);
  }
  const safe = ["https://10.0.0.1", "http://127.1", "http://[::1]", "http://app.localhost"];
  const sent = [
    messageAt("http://10.0.0.1", { fetch }),
    ...safe.map((url) => messageAt(url, { fetch, credential: "key" })),
  ];
  for (const message of await Promise.all(sent)) assert.match(message, /404/);
});

test("Node, Bun, Deno and the CLI do not send a localhost call's secret through a proxy", async (t) => {
  const reject = (status) => http.createServer((_, response) => response.writeHead(status).end());
  const proxy = reject(403).on("connect", (_, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
  let proxied = 0;
  proxy.on("connection", () => (proxied += 1));
  const url = await start(t, reject(404));
  const http_proxy = await start(t, proxy);
  const script = `const { Backend } = await import("./target/client-package/dist/backend.js");
    await Backend.connect({ url: "${url}", credential: "key" }).catch((error) => console.log(error.message));`;
  // Inherit the environment, which Deno and Bun need to find their caches, but drop its proxy settings.
  const inherited = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
  for (const [words, own] of [
    [[process.execPath, "--input-type=module", "-e", script], { NODE_USE_ENV_PROXY: "1" }],
    [[tool("bun"), "-e", script], {}],
    [[tool("deno"), "eval", "--no-config", script], { DENO_NO_UPDATE_CHECK: "1" }],
    [
      [process.execPath, "--use-env-proxy", "apps/cli/conclave.mjs", "operate", "status", "--url", url],
      { CONCLAVE_OPERATOR_TOKEN: "a-token" },
    ],
  ]) {
    const env = { ...Object.fromEntries(inherited), http_proxy, ...own };
    assert.match(await run(words, env), /the proxy in http_proxy.*add 127\.0\.0\.1 to NO_PROXY/);
    assert.doesNotMatch(await run(words, { ...env, NO_PROXY: "example.org,127.0.0.1" }), /NO_PROXY/);
  }
  // The health probe of `conclave dev` can carry the operator's token, and must work when a proxy is configured.
  const probe = `import("./apps/cli/dev/health.mjs").then(({ isServing }) => isServing("${url}")).then(console.log)`;
  assert.match(await run([process.execPath, "--use-env-proxy", "-e", probe], { http_proxy }), /false/);
  assert.equal(proxied, 0);
});

test("describeError() returns a short description of any thrown value, with secrets redacted", () => {
  const circle = new Error("round");
  circle.cause = circle;
  const wrapped = (cause) => new TypeError("fetch failed", { cause });
  for (const [error, expected] of [
    [circle, "round"],
    [undefined, "an error without a message"],
    [new DOMException("", "QuotaExceededError"), "QuotaExceededError"],
    [Object.create(null), "an error without a message"],
    [wrapped(new Error("")), "fetch failed"],
    [wrapped(new AggregateError([new Error("first"), new Error("last")])), "last"],
    ["no https://a:p@ss/w@hooks.example/T0/secret?x=1.", "no https://hooks.example."],
    ["Bearer abcdefgh12 and eyJhbGci.eyJzdWIi.c2ln", "Bearer [hidden] and [hidden]"],
    ['--token=abc {"api_key":"abc"}', '--token=[hidden] {"api_key":"[hidden]"}'],
    [`Unexpected token 'e', "eyJhbGciOi"... is not valid JSON`, "Unexpected token 'e', the text is not valid JSON"],
    ["a\x1b[2J", "a [2J"],
    ["x".repeat(1e6), `${"x".repeat(400)}…`],
  ])
    assert.equal(describeError(error), expected);
});
