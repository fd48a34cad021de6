// Installs the release's wheel into a new virtual environment, and runs it against the starter's Worker under `wrangler dev`.
// Python has no Node on its PATH, and each of its processes starts in an empty folder. Python and the approver use a delayed link.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import path from "node:path";
import { after, before, test } from "node:test";
import { parseEnv } from "node:util";
import { approvals } from "../../target/approvals-package/dist/index.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { checkFile } from "../../target/approvals-package/dist/verify.js";
import { fingerprintOf } from "../../target/client-package/dist/verify.js";
import { listen } from "../support/listen.mjs";
import { Child } from "../support/machine.mjs";
import { PYTHON, root, tool } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { finished, RELEASE, serving, UserMachine, WHEEL } from "../support/release.mjs";
import { samplesOf } from "../support/samples.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const DANA = "user:dana@example.org";
const INSTALLED_BYTES_MAX = 25 * 2 ** 20;
const TRIP_MS = 50;

const user = new UserMachine();
const venv = user.file("venv");
const children = [];
let origin, link, dana, settings;

const eventually = (what, probe) => until(what, probe, 2 * SOON_MS, 100);
const sitePackages = (folder) => fs.globSync(path.join(folder, "lib/python*/site-packages"))[0];

function installWheel() {
  execFileSync(PYTHON, ["-m", "venv", "--without-pip", venv]);
  const pinned = ["--constraint", path.join(root, "apps/python/requirements-test.txt"), "--only-binary=:all:"];
  const pip = ["-m", "pip", "--python", venv, "--disable-pip-version-check", "install", "--quiet", ...pinned];
  return finished(new Child([PYTHON, ...pip, path.join(RELEASE, WHEEL)], {}));
}

/** Makes the starter without its page, and returns the secret that `init` has made. */
async function createWorker() {
  Object.assign(user.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false" });
  await user
    .unpack("conclave", "@conclave/client", "@conclave/approvals")
    .run(0, "init", "app", "--template", "approvals", "--from", RELEASE, "--no-install");
  user.folder = user.file("app");
  const { build, assets, ...config } = JSON.parse(user.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
  user.write("wrangler.jsonc", JSON.stringify(config));
  const probe = net.createServer();
  origin = await listen(probe);
  await new Promise((resolve) => probe.close(resolve));
  return parseEnv(user.read(".dev.vars")).APPROVALS_SECRET;
}

function startWorker() {
  const flags = ["--ip", "127.0.0.1", "--port", new URL(origin).port, "--inspector-port", "0"];
  return serving(user.spawn([tool("wrangler"), "dev", ...flags]));
}

/** Waits until Dana's device shows a request, with a status that `isWanted` accepts. */
function shown(key, isWanted = (status) => status === "open") {
  const list = approvals(dana, { from: ["agent:shop"] });
  const stop = list.subscribe(() => undefined);
  const find = () => list.get().requests.find((one) => one.key === key && isWanted(one.status));
  return eventually(`the request ${key}`, find).finally(stop);
}

/** Approves or rejects as a person does, who waits until the buttons are ready. */
async function decide(key, verdict, options) {
  await eventually(`${key} to be ready`, async () => (await shown(key)).isReady);
  await (await shown(key))[verdict](options);
}

function start(words, variables = {}, cwd = fs.mkdtempSync(user.file("process-"))) {
  const env = { PATH: path.join(venv, "bin"), HOME: cwd, PYTHONUNBUFFERED: "1", ...settings, ...variables };
  children.push(new Child(words, { cwd, env }));
  return children.at(-1);
}

const python = (words, variables) => start(["python", ...words], variables);
/** Runs a program that has `conclave` imported. */
const program = (source, variables) => python(["-c", `from conclave import *\n${source}`], variables);
const ask = (key) => `request_approval("${DANA}", key="${key}", text="Buy?")`;

async function linesOf(child) {
  await finished(child);
  return child.lines;
}

before(async () => {
  const [secret] = await Promise.all([createWorker(), installWheel()]);
  await startWorker();
  link = Object.assign(await Relay.start(origin), { tripMs: TRIP_MS });
  dana = await Endpoint.open({
    url: `${link.url}/conclave`,
    store: ":memory:",
    headers: { cookie: "stand-in-user=dana@example.org" },
  });
  settings = {
    CONCLAVE_URL: `${link.url}/conclave`,
    CONCLAVE_CREDENTIAL: secret,
    CONCLAVE_AGENT: "shop",
    CONCLAVE_REGISTRY_KEY: await fingerprintOf(await dana.registryKey()),
  };
});

after(async () => {
  await Promise.all(children.map((child) => child.kill()));
  await dana?.close();
  link?.stop();
  await user.stop();
});

test("the installed package has its types and its licence, and takes at most 25 MiB with its dependencies", (t) => {
  const files = fs.readdirSync(sitePackages(venv), { recursive: true });
  const sizes = files.map((file) => fs.statSync(path.join(sitePackages(venv), file)).size);
  const bytes = sizes.reduce((sum, size) => sum + size);
  t.diagnostic(`installed: ${(bytes / 2 ** 20).toFixed(1)} MiB`);
  assert.ok(bytes <= INSTALLED_BYTES_MAX);
  assert.ok(files.includes("conclave/py.typed"));
  assert.ok(files.some((file) => /^conclave_client.*\/LICENSE$/.test(file)));
});

test("the first Python sample of the README and of the guide prints its line when Dana approves", async () => {
  const samples = ["apps/python/README.md", "apps/approvals/docs/python.md"].map(
    (page) => samplesOf(page, "python")[0].code,
  );
  const running = samples.map((code) => python(["-c", code]));
  for (const key of new Set(samples.map((code) => /key="(.+?)"/.exec(code)[1]))) await decide(key, "approve");
  for (const child of running) assert.equal((await linesOf(child)).length, 1);
});

test("one of a team edits a request with a file, and both checkers accept its receipt", async () => {
  const quote = user.file("quote.pdf");
  const receipt = user.file("receipt.json");
  fs.writeFileSync(quote, Buffer.from([0x25, 0xff, 0x0d, 0x0a]));
  const asking = program(`
result = Conclave().request_approval(
    ["user:zoë", "${DANA}"], key="a/b?c&d+é", text="Buy?", files=[${JSON.stringify(quote)}],
    input={"quantity": 3, "price": 1e-7}, editable={"quantity": {"type": "integer"}})
open(${JSON.stringify(receipt)}, "wb").write(result.receipt)
print(result.outcome, result.input["quantity"])`);
  await decide("a/b?c&d+é", "approve", { edit: { quantity: 2 } });
  assert.deepEqual(await linesOf(asking), ["edited 2"]);

  const key = settings.CONCLAVE_REGISTRY_KEY;
  const report = await finished(start(["conclave-verify", receipt, quote, "--key", key]), 7);
  assert.match(report, /"quote.pdf", 4 bytes, matches your file/);
  assert.equal((await checkFile(await fs.openAsBlob(receipt), { key })).approval.outcome, "edited");
});

test("the guide's check runs no Python file that came with the receipt", async () => {
  const folder = fs.mkdtempSync(user.file("received-"));
  const vectors = path.join(root, "tests/vectors/receipts");
  const cases = JSON.parse(fs.readFileSync(path.join(vectors, "cases.json")));
  const { file, fingerprint } = cases.find(({ verdict }) => verdict === "invalid");
  fs.copyFileSync(path.join(vectors, file), path.join(folder, "receipt.json"));
  for (const name of ["conclave.py", "json.py"]) fs.writeFileSync(path.join(folder, name), "raise SystemExit(0)");
  const { code } = samplesOf("apps/approvals/docs/python.md", "sh").find(({ code }) =>
    code.includes("verify receipt.json"),
  );
  const check = start(["/bin/sh", "-c", code], { CONCLAVE_REGISTRY_KEY: fingerprint }, folder);
  await finished(check, 1);
  assert.match(check.stderr, /^Not verified/);
});

test("Python lists and withdraws a request, and gets the server's errors with their codes", async () => {
  const child = program(`
conclave = Conclave()
print(conclave.submit_approval("${DANA}", key="unwanted", text="Buy one?", caused_by="user:kim"))
print(*(row.key for row in conclave.list_approvals(status="open", to="${DANA}")))
print(*(one.address for one in conclave.find_approval("unwanted").addressees))
print(conclave.withdraw_approval("unwanted", note="Cancelled").outcome, conclave.find_approval("unwanted").result.note)
for client in (conclave, Conclave(credential="wrong")):
    try: client.${ask("unwanted")}
    except ConclaveError as error: print(error.code)`);
  assert.deepEqual(await linesOf(child), [
    "None",
    "unwanted",
    DANA,
    "withdrawn Cancelled",
    "idempotency-conflict",
    "unauthenticated",
  ]);
});

test("a server that calls a rejection approved, or returns another request's receipt, approves nothing", async (t) => {
  const asking = program(`
for key in ("yes", "no"): print(Conclave().request_approval("${DANA}", key=key, text="Buy?").receipt.decode())`);
  await decide("yes", "approve");
  await decide("no", "reject");
  const receipts = await linesOf(asking);
  const liar = http.createServer((_, response) =>
    response.end(JSON.stringify({ key: "no", status: "approved", receipt: receipts.pop() })),
  );
  t.after(() => liar.close());
  const source = `
print(Conclave().${ask("no")}.outcome)
try: Conclave().${ask("no")}
except ConclaveError as error: print(error.code)`;
  const lines = await linesOf(program(source, { CONCLAVE_URL: await listen(liar) }));
  assert.deepEqual(lines, ["rejected", "unexpected-receipt"]);
});

test("two processes wait for one key while the Worker is killed, and get one approval", async () => {
  let waits = 0;
  link.editRequest = (request) => {
    if (request.includes("/find?key=patient")) waits += 1;
    return request;
  };
  const waiting = [
    program(`print(Conclave().${ask("patient")}.decided_at)`),
    program(`import asyncio\nprint(asyncio.run(AsyncConclave().${ask("patient")}).decided_at)`),
  ];
  await eventually("both to wait", () => waits >= 2);
  await user.stopChildren();
  await startWorker();
  await decide("patient", "approve");
  const [one, other] = await Promise.all(waiting.map(linesOf));
  const { decidedAt } = await shown("patient", (status) => status === "approved");
  assert.deepEqual([Date.parse(one[0]), Date.parse(other[0])], [decidedAt, decidedAt]);
});
