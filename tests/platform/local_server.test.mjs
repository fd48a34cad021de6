// Tests the local server as it runs from a checkout, and `cargo xtask dev`, which wraps it. tests/release covers the
// packaged server that users run.

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { isServing, waitUntilServing } from "../../apps/cli/dev/health.mjs";
import { backoffMs } from "../../apps/cli/dev/workerd_supervisor.mjs";
import { writeWorkerdFiles } from "../../apps/cli/shared/runtime_config.mjs";
import { readWranglerFile } from "../../apps/cli/tools/wrangler_file.mjs";
import { connect } from "../support/clients.mjs";
import { Deployment, childProcesses, temporaryFolder } from "../support/deployment.mjs";
import { listen } from "../support/listen.mjs";
import { Child } from "../support/machine.mjs";
import { root } from "../support/project.mjs";
import { waitForExit, waitUntilReady } from "../support/release.mjs";
import { until } from "../support/until.mjs";
import { Health } from "../support/wire.mjs";

let folder;
const file = (name) => path.join(folder.path, name);

beforeEach(() => {
  folder = temporaryFolder();
});

describe("the local server", () => {
  const children = [];

  afterEach(async () => {
    await Promise.all(children.splice(0).map((child) => child.kill("SIGTERM")));
    folder.remove();
  });

  function start(command) {
    fs.mkdirSync(file("tmp"), { recursive: true });
    children.push(new Child(command, { cwd: root, env: { ...process.env, TMPDIR: file("tmp") } }));
    return children.at(-1);
  }
  const xtaskDev = (...words) => start([path.join(root, "target/debug/xtask"), "dev", "--no-build", ...words]);
  const reportBuild = (server) => server.process.stdin.write("\n");
  function serve(...words) {
    const server = start([process.execPath, "apps/cli/tools/serve.mjs", ...words]);
    reportBuild(server);
    return server;
  }
  const instanceAt = async (url) => (await connect(url).router.getInstance({})).routerInstanceId;
  const runtimeOf = (server) =>
    childProcesses(server.process.pid).find(({ command }) => command.includes("workerd")).pid;

  // All of the server's processes share its standard error, so `kill` resolves only after they have all exited.
  test("`xtask dev` prints one ready line, serves native gRPC, and cleans up on SIGTERM", async () => {
    const dev = xtaskDev("--fresh", "--port=0");
    const baseUrl = await waitUntilReady(dev);
    const SERVING = 1;
    assert.equal((await createClient(Health, createGrpcTransport({ baseUrl })).check({})).status, SERVING);
    assert.equal(await dev.kill("SIGTERM"), 128 + 15, dev.stderr);
    assert.deepEqual(dev.lines, [`ready ${baseUrl}`]);
    assert.deepEqual(fs.globSync("conclave-*", { cwd: file("tmp") }), []);
  });

  for (const [name, startWith] of [
    ["xtask", xtaskDev],
    ["the server", serve],
  ]) {
    test(`killing ${name} with SIGKILL leaves no process behind, and frees the port and state folder`, async () => {
      const first = startWith("--port=0", `--state=${file("state")}`);
      const url = await waitUntilReady(first);
      const instance = await instanceAt(url);
      const killed = first.kill("SIGKILL");
      assert.equal(await waitUntilReady(startWith(`--port=${new URL(url).port}`, `--state=${file("state")}`)), url);
      await killed;
      assert.equal(await instanceAt(url), instance);
    });
  }

  test("`xtask dev` fails with a hint if the port or the state folder is in use", async () => {
    const { port } = new URL(await waitUntilReady(serve(`--state=${file("state")}`)));
    const onPort = xtaskDev("--fresh", `--port=${port}`);
    const onState = xtaskDev(`--state=${file("state")}`, "--port=0");
    assert.match(await waitForExit(onPort, 1), /is in use: .*--port/);
    assert.match(await waitForExit(onState, 1), /is using the data in .*--fresh/);
  });

  test("a stale process record does not lock the state folder when its PID has been reused", {
    skip: process.platform !== "linux",
  }, async () => {
    fs.mkdirSync(file("state/processes"), { recursive: true });
    fs.writeFileSync(file(`state/processes/${process.pid}`), "1");
    await waitUntilReady(serve(`--state=${file("state")}`));
  });

  test("a connection waits for the runtime to restart instead of failing", async (context) => {
    const deployment = await Deployment.start({ shards: 1, direct: true });
    context.after(() => deployment.stop());
    // A second consecutive crash delays the runtime's restart. During that delay, only the server keeps the listening
    // socket open.
    await deployment.killRuntime();
    process.kill(deployment.runtimes()[0].pid, "SIGKILL");
    await until("the second death", () => deployment.log.match(/the runtime died/g).length === 2);
    assert.ok(await isServing(deployment.url));
  });

  test("the runtime restarts only when the Worker build changes, and a missing build is reported", async () => {
    const build = () => fs.cpSync(path.join(root, "target/worker"), file("worker"), { recursive: true });
    build();
    const server = serve(`--worker=${file("worker")}`);
    const url = await waitUntilReady(server);
    const runtime = runtimeOf(server);
    async function afterBuild(message) {
      reportBuild(server);
      await until(message, () => server.stderr.includes(message));
    }
    await afterBuild("the worker is unchanged");
    fs.rmSync(file("worker"), { recursive: true });
    await afterBuild("the old build is still served");
    assert.equal(runtimeOf(server), runtime);

    build();
    fs.appendFileSync(file("worker/entry.js"), '\nconsole.log("the second build runs");');
    await afterBuild("the second build runs");
    assert.ok(await isServing(url));
    assert.doesNotMatch(server.stderr, /died/);
  });

  test("the server exits if the Worker repeatedly fails to start", async () => {
    fs.mkdirSync(file("worker"));
    fs.writeFileSync(file("worker/entry.js"), "not JavaScript");
    assert.match(await waitForExit(serve(`--worker=${file("worker")}`), 1), /died 3 times during startup/);
  });

  test("backoffMs() is zero for the first restart and is capped after many crashes", () => {
    assert.deepEqual([1, 2, 3, 50, 5_000].map(backoffMs), [0, 200, 400, 2_000, 2_000]);
  });
});

describe("the generated workerd configuration", () => {
  const WRANGLER_FILE = `
    name = "conclave"
    main = "built/entry.js"
    compatibility_date = "2026-11-01"
    compatibility_flags = ["one", "two"]
    workers_dev = true
    assets = { directory = "site", binding = "ASSETS" }
    durable_objects.bindings = [{ name = "SHARD", class_name = "Shard" }, { name = "OLD", class_name = "Old" }]
    migrations = [{ tag = "v1", new_sqlite_classes = ["Shard"], new_classes = ["Old"] }]
    [vars]
    NOTE = "say \\"x\\\\y\\"\\n\\u0001"
    LIMITS = { page = 1 }
    SECRET = "replaced"
  `;

  afterEach(() => folder.remove());

  function read(text) {
    fs.writeFileSync(file("wrangler.toml"), text);
    return readWranglerFile(file("wrangler.toml"));
  }

  test("the workerd config has wrangler.toml's modules, objects, assets and escaped variables", () => {
    fs.mkdirSync(file("built"));
    for (const name of ["a.wasm", "entry.js", "notes.txt"]) fs.writeFileSync(file(`built/${name}`), name);
    const config = read(WRANGLER_FILE);
    const options = { variables: config.vars, secrets: ["SECRET"], site: "/a/site", state: "/b/state" };
    const text = fs.readFileSync(writeWorkerdFiles(file("runtime"), config, options), "utf8");
    for (const part of [
      '[\n    (name = "entry.js", esModule = embed "worker/entry.js"),\n    (name = "a.wasm", wasm = embed "worker/a.wasm"),\n  ]',
      '(className = "Shard", uniqueKey = "conclave-Shard", enableSql = true)',
      '(className = "Old", uniqueKey = "conclave-Old", enableSql = false)',
      '(name = "SHARD", durableObjectNamespace = "Shard")',
      '(name = "ASSETS", service = "assets")',
      '(name = "state", disk = (path = "/b/state", writable = true))',
      'compatibilityFlags = ["one", "two"]',
      String.raw`(name = "NOTE", text = "say \"x\\y\"\x0a\x01")`,
      String.raw`(name = "LIMITS", json = "{\"page\":1}")`,
      '(name = "SECRET", fromEnvironment = "SECRET")',
    ]) {
      assert.ok(text.includes(part), `${part}\nis not in\n${text}`);
    }
    assert.ok(!text.includes("replaced"), text);
  });

  test("readWranglerFile() rejects unsupported or missing settings and names the key", () => {
    for (const [part, replacement, key] of [
      ["workers_dev = true", "kv_namespaces = []", /`kv_namespaces`/],
      ['compatibility_date = "2026-11-01"', "", /`compatibility_date` is missing/],
      [', binding = "ASSETS"', "", /`assets.binding` is missing/],
      ["new_classes", "deleted_classes", /`deleted_classes`/],
      ['name = "OLD"', 'name = "OLD", script_name = "other"', /`script_name`/],
      ["page = 1", "days = [2026-11-01]", /the date in vars.LIMITS/],
    ]) {
      assert.throws(() => read(WRANGLER_FILE.replace(part, replacement)), key);
    }
  });
});

test("waitUntilServing() succeeds if the backend recovers just after the last health check", async (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  let hasRecovered = false;
  const backend = http.createServer(({ url }, response) => {
    hasRecovered ||= !url.endsWith("/Check");
    t.mock.timers.tick(60_000);
    response.end(Buffer.of(0, 0, 0, 0, 2, 8, hasRecovered ? 1 : 2));
  });
  t.after(() => backend.close());
  assert.equal(await waitUntilServing(await listen(backend), t.signal), undefined);
});
