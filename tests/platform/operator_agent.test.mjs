// Tests how the operator commands handle a failing agent or an invalid backup. A fake server provides the agent's
// operator route in front of a real backend. `release/drill.test.mjs` runs the same commands with a real agent.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { after, before, beforeEach, describe, test } from "node:test";
import { agentWarnings, checkAgent } from "../../apps/cli/operate/agent_health.mjs";
import { COMMANDS } from "../../apps/cli/operate/commands.mjs";
import { AgentRouteClient } from "../../apps/cli/shared/agent_route_client.mjs";
import { Failure } from "../../apps/cli/shared/failure.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { listen } from "../support/listen.mjs";
import { OPERATOR, operate, runOperator } from "../support/operator.mjs";

const rejection = (status, code) => [status, { code, message: "no\x1b[2J\u202e", retryable: false }];
const health = (...codes) => [
  200,
  { name: "desk", problems: codes.map((code) => ({ code, message: "no\x1b[2J\u202e" })) },
];

describe("operator commands that call the agent", () => {
  const folder = temporaryFolder();
  const whole = path.join(folder.path, "whole");
  /** The last path segment of each request that the fake app has received. */
  let calls;
  /** Returns the status and body with which the agent's route responds. */
  let onRoute;
  let deployment, url;

  const run = (...words) => runOperator(url, [...words, "--yes"]);

  // The backend is mounted at /conclave, as it is in a real app. The commands are given only the origin.
  const app = http.createServer(async (request, response) => {
    const { pathname } = new URL(request.url, url);
    calls.push(path.basename(pathname));
    if (pathname.startsWith("/conclave/operator/")) {
      const { method, headers } = request;
      const pass = (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers));
      return request.pipe(http.request(deployment.url + pathname.slice("/conclave".length), { method, headers }, pass));
    }
    const [status, body] = pathname.startsWith("/conclave/agent-operator/") ? onRoute() : [405];
    response.writeHead(status).end(JSON.stringify(body));
  });

  function reset() {
    calls = [];
    onRoute = health;
  }
  beforeEach(reset);
  before(async () => {
    reset();
    deployment = await Deployment.start({ shards: 1, variables: OPERATOR });
    url = await listen(app);
    await operate(url, "backup", whole);
  });
  after(async () => {
    app.close().closeAllConnections();
    await deployment?.stop();
    folder.remove();
  });

  test("`restore` checks the agent only after it finishes, and lists what backups do not include", async () => {
    const { code, stdout } = await run("restore", whole);
    assert.deepEqual([code, calls.slice(calls.indexOf("health") - 1)], [0, ["restore-finish", "health"]]);
    assert.match(stdout, /Not in the backup: agents' keys.*your app's own rows/);
  });

  test("`backup` and `restore` finish despite a failing agent, and exit 3 with a JSON warning", async () => {
    const place = path.join(folder.path, "failing");
    onRoute = () => health("name-taken");
    for (const command of ["backup", "restore"]) {
      const { code, stdout } = await run(command, place, "--json");
      assert.equal(code, 3, stdout);
      assert.match(JSON.parse(stdout).warnings.join(), /name-taken[^]*suspend-name[^]*previousNames: \["desk"\]/);
    }
  });

  test("`status` prints no control characters or advice to replace the agent after a transient failure", async () => {
    for (const answer of [
      health("network-unavailable"),
      rejection(400, "invalid-options"),
      rejection(401, "unauthenticated"),
    ]) {
      onRoute = () => answer;
      const { code, stdout } = await run("status");
      assert.equal(code, 3, stdout);
      assert.doesNotMatch(stdout, /successor|[^\P{C}\n]/u);
    }
  });

  test("`status` warns about failing jobs and deleted timers, without calling the agent broken", async () => {
    const failingTimers = { count: 3, names: ["close:7", "no\x1b[2J"], dropped: 2 };
    onRoute = () => [200, { name: "desk", problems: [], failingTimers, failingOrders: 4 }];
    const { code, stdout } = await run("status");
    assert.equal(code, 3, stdout);
    assert.match(stdout, /^Agent +works$[^]*failing for 3 of its timers: "close:7", .*, …$[^]*deleted 2 of its/m);
    assert.match(stdout, /cannot finish 4 of its orders/);
    assert.doesNotMatch(stdout, /[^\P{C}\n]/u);
  });

  test("an agent whose route returns 401 or 503 is reported as unreachable, not as broken", async () => {
    onRoute = () => rejection(401, "unauthenticated");
    const { stdout } = await run("status");
    assert.match(stdout, /^Agent +could not be reached$[^]*^warning: your agent could not be reached: /m);
    assert.doesNotMatch(stdout, /not working/);

    // The command would retry a 503 for 15 seconds, so use a client that does not retry instead.
    onRoute = () => [503];
    const health = await checkAgent(new AgentRouteClient(url, "a-token"));
    assert.match(agentWarnings(health).join(), /^your agent could not be reached: .*HTTP 503/);
  });

  test("`status`, `backup` and `restore` succeed if the app rejects or redirects unknown paths", async () => {
    for (const status of [302, 401, 403]) {
      onRoute = () => [status];
      const { code, stdout } = await run("status");
      assert.equal(code, 0, stdout);
      assert.match(stdout, /^Agent +none found/m);
    }
    for (const command of ["backup", "restore"]) await operate(url, command, path.join(folder.path, "behind-a-login"));
  });

  test("`erase-user` changes nothing without the agent's route, unless `--backend-only` is set", async () => {
    // A single-page app responds to any path with 200.
    for (const status of [200, 403, 404, 405]) {
      onRoute = () => [status];
      const { code, stderr } = await run("erase-user", "dana");
      assert.equal(code, 1);
      assert.match(stderr, new RegExp(`HTTP ${status}.*routeOperator.*\nNothing was changed.*--backend-only`));
    }
    assert.deepEqual(new Set(calls), new Set(["devices", "purge"]));
    assert.equal((await operate(url, "erase-user", "dana", "--backend-only")).hasAgent, false);
  });

  test("a backup with an unknown part fails with a single error before anything changes", async () => {
    const place = path.join(folder.path, "unknown");
    const manifest = { extras: { pages: ["0".repeat(64)] } };
    const sha256 = createHash("sha256").update(JSON.stringify(manifest)).digest("hex");
    fs.mkdirSync(place);
    const file = { format: "conclave-backup-1", sha256, manifest };
    fs.writeFileSync(path.join(place, "manifest.json"), JSON.stringify(file));
    for (const command of ["verify-backup", "restore"]) {
      const { code, stderr } = await run(command, place);
      assert.equal(code, 1);
      assert.match(stderr, /^error: .* contains the unknown part "extras"; use the release that created it\n$/);
    }
    assert.deepEqual(new Set(calls), new Set(["status"]));
  });

  test("`backup` aborts if another backup has just finished in the same folder", async () => {
    const place = path.join(folder.path, "contested");
    onRoute = () => {
      fs.cpSync(whole, place, { recursive: true });
      return health();
    };
    assert.match((await run("backup", place)).stderr, /already contains a backup/);
    assert.equal((await run("verify-backup", place)).code, 0);
  });
});

describe("erase-user", () => {
  /**
   * An in-memory backend and agent. The call whose number equals `failing` takes effect but then throws, as if its
   * response had been lost.
   */
  class World {
    devices = ["u-1", "u-2"];
    conversations = new Set(["agent:u-1", "agent:u-2"]);
    /** The backend's topics and files. Each conversation's topic is named after its address. */
    stored = new Set([...this.conversations, "file-1", "file-2"]);
    remembered = new Set();
    queued = new Set();
    cached = new Set(["file-1", "file-2"]);
    calls = 0;
    failing = 0;

    #answer(answer) {
      if (++this.calls === this.failing) throw new Failure("killed");
      return answer;
    }

    #command(name, { after = "0", topics, files } = {}) {
      if (name === "uploads") return { files: [...this.stored].filter((id) => id.startsWith("file-")).slice(0, 1) };
      if (name === "remember-erased") return [...topics, ...files].map((id) => this.remembered.add(id));
      if (name === "delete-erased") {
        for (const id of [...topics, ...files]) this.stored.delete(id);
        return { isDone: true };
      }
      if (name === "devices") return { devices: this.devices };
      if (name === "suspended") return { names: ["another"] };
      if (name === "erase-user") return { devices: this.devices.splice(0).length };
      const next = Number(after) + 1;
      return { devices: this.devices.slice(next - 1, next), next: next < this.devices.length ? `${next}` : null };
    }

    /** Erases at most one conversation per call. */
    #erase({ devices }) {
      if (devices.length > 32) throw new Failure("too-large");
      const erased = devices.find((device) => this.conversations.delete(device));
      if (erased === undefined) return { isDone: true, conversations: 0 };
      // The agent can publish to a topic until it has forgotten the conversation.
      this.stored.add(erased);
      this.queued.add(erased);
      return { isDone: false, conversations: 1 };
    }

    /** Returns at most one queued topic per call. */
    #purge({ topics = [], files = [] }) {
      for (const topic of topics) this.queued.delete(topic);
      for (const file of files) this.cached.delete(file);
      return { topics: [...this.queued].slice(0, 1) };
    }

    run(options) {
      return COMMANDS["erase-user"].run({
        argument: "dana",
        confirm: async () => {},
        deployment: { call: async (name, fields) => this.#answer(this.#command(name, fields)) },
        agent: {
          purge: async (call) => this.#answer(this.#purge(call)),
          erase: async (call) => this.#answer(this.#erase(call)),
        },
        ...options,
      });
    }

    get left() {
      return [this.devices.length, this.conversations.size, this.stored.size, this.queued.size, this.cached.size];
    }
  }

  test("rerunning `erase-user` completes a run that was killed after any call", async () => {
    const whole = new World();
    assert.match((await whole.run()).text, /Devices erased: 2\nConversations erased: 2\nFiles erased: 2\n/);
    for (let failing = 1; failing <= whole.calls; failing += 1) {
      const world = Object.assign(new World(), { failing });
      await assert.rejects(world.run(), /killed/);
      await world.run();
      assert.deepEqual(world.left, [0, 0, 0, 0, 0], `killed after call ${failing}`);
      assert.deepEqual(world.remembered, new World().stored);
    }
  });

  test("`erase-user` reports the unknown outcome of a running order, even if a later step fails", async () => {
    const erase = async () => ({ isDone: true, conversations: 0, unknownOrders: ["pst_1"] });
    const warning = /^warning: the order "pst_1" was running when it was erased, so its outcome is unknown/m;
    const { text, hasWarnings } = await new World().run({ agent: { erase, purge: async () => ({ topics: [] }) } });
    assert.match(text, warning);
    assert.ok(hasWarnings);
    const purge = async ({ files }) => (files ? Promise.reject(new Failure("down")) : { topics: [] });
    await assert.rejects(new World().run({ agent: { erase, purge } }), warning);
  });

  test("`erase-user` erases a user with more devices than fit in one call", async () => {
    const world = new World();
    world.devices = Array.from({ length: 4_000 }, (_, index) => `u-${4_000 - index}`);
    await world.run();
    assert.deepEqual(world.left, [0, 0, 0, 0, 0]);
  });

  test("`erase-user` changes nothing without confirmation or if the agent is unreachable", async () => {
    for (const [options, message] of [
      [{ confirm: (preview) => Promise.reject(new Failure(preview)) }, /Devices: 2\nThe agent's direct/],
      [{ agent: { purge: () => Promise.reject(new Failure("down")) } }, /Nothing was changed/],
    ]) {
      const world = new World();
      await assert.rejects(world.run(options), message);
      assert.deepEqual(world.left, new World().left);
    }
  });
});
