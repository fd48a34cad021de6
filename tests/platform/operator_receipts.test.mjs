// What the operator's commands do when an agent or a backup's files are not in order. A stand-in plays the agent's route, in front of
// a real backend. `release/drill.test.mjs` runs the same commands with a real agent.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { after, before, beforeEach, describe, test } from "node:test";
import { COMMANDS } from "../../apps/cli/operate/commands.mjs";
import { MissingRoute } from "../../apps/cli/shared/agent_route.mjs";
import { Failure } from "../../apps/cli/shared/failure.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { listen } from "../support/listen.mjs";
import { OPERATOR, operate, postCommand, runOperator } from "../support/operator.mjs";

const requestOf = (key, to) => ({ payload: { key, by: "agent:shop", to } });
const digestOf = (key) => createHash("sha256").update(key).digest("hex");
const ended = (key, to = ["user:dana"]) => ({
  receipt: JSON.stringify({ request: requestOf(key, to) }),
  files: [{ digest: digestOf(key) }],
});
const refusal = (status, code) => [status, { code, message: "no\x1b[2J\u202e", retryable: false }];

describe("backup and restore", () => {
  const ENTRIES = [
    ended("a"),
    ended("b"),
    { request: requestOf("open", ["user:dana"]) },
    { erased: "hash" },
    ended("c"),
  ];
  const folder = temporaryFolder();
  const whole = path.join(folder.path, "whole");
  /** The paths of all calls, and the entries that were posted. */
  let calls, posted;
  /** They return the status and the body of the route's answer. */
  let onList, onAdd;
  /** The status and the body of the answer at every other path. */
  let otherwise;
  /** Whether the agent waits for its receipts. If it is `undefined`, the route has no path for that and for its health. */
  let isRestoring;
  let deployment, url;

  const list = (at) => [
    200,
    { entries: ENTRIES.slice(at, at + 2), next: at + 2 < ENTRIES.length ? `${at + 2}` : null },
  ];
  const run = (...words) => runOperator(url, [...words, "--yes"]);
  /** Runs a command that must exit with 3, and returns the warnings in its JSON. */
  async function warningsOf(...words) {
    const { code, stdout } = await run(...words, "--json");
    assert.equal(code, 3, stdout);
    return JSON.parse(stdout).warnings;
  }
  const instance = async () => (await postCommand(deployment.url, "status")).routerInstance;

  // As in an app, the backend is at /conclave. The commands get only the origin.
  const app = http.createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, url);
    calls.push(pathname);
    if (pathname.startsWith("/conclave/operator/")) {
      const { method, headers } = request;
      const pass = (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers));
      return request.pipe(http.request(deployment.url + pathname.slice("/conclave".length), { method, headers }, pass));
    }
    if (isRestoring !== undefined && /\/(restoring|health)$/.test(pathname)) {
      if (request.method === "POST") ({ isRestoring } = await json(request));
      return response.end(JSON.stringify({ isRestoring, receipts: isRestoring ? "awaited" : "kept", problems: [] }));
    }
    if (pathname !== "/conclave/approvals/receipts")
      return response.writeHead(otherwise[0]).end(JSON.stringify(otherwise[1]));
    if (request.method === "POST") posted.push(await json(request));
    const [status, body] = request.method === "POST" ? onAdd(posted.at(-1)) : onList(Number(searchParams.get("after")));
    response.writeHead(status).end(JSON.stringify(body));
  });

  function reset() {
    [calls, posted, onList, onAdd] = [[], [], list, () => [200, { key: "any", result: "added" }]];
    otherwise = [405];
    isRestoring = undefined;
  }
  beforeEach(reset);
  before(async () => {
    reset();
    [deployment, url] = [await Deployment.start({ shards: 1, variables: OPERATOR }), await listen(app)];
    await operate(url, "backup", whole);
    assert.ok(calls.lastIndexOf("/conclave/approvals/receipts") < calls.indexOf("/conclave/operator/backup-begin"));
  });
  after(async () => {
    app.close().closeAllConnections();
    await deployment?.stop();
    folder.remove();
  });

  test("a restore gives the agent each entry as it was, and only after the backend", async () => {
    const { code, stdout } = await run("restore", whole);
    assert.deepEqual([code, new Set(posted)], [0, new Set(ENTRIES)]);
    assert.ok(calls.lastIndexOf("/conclave/operator/restore-finish") < calls.indexOf("/conclave/approvals/receipts"));
    assert.match(stdout, /Not in the backup: agents' keys.*your app's own rows[^]*5 added/);
  });

  test("a restore deletes the files of an approval that the agent has erased since", async () => {
    onAdd = ({ receipt }) => [200, { key: "any", result: receipt === ENTRIES[1].receipt ? "erased" : "added" }];
    assert.equal((await run("restore", whole)).code, 0);
    assert.equal(calls.filter((call) => call.endsWith("/delete-file")).length, 1);
  });

  test("a restore gives the agent the receipts before the hashes of erased keys", async () => {
    const place = path.join(folder.path, "reused");
    const entries = [{ erased: "hash" }, ended("a")];
    onList = () => [200, { entries, next: null }];
    await operate(url, "backup", place);
    await operate(url, "restore", place, "--receipts-only");
    assert.deepEqual(posted, entries.toReversed());
  });

  test("a changed file, a refusal and a conflict are reported, and stop no other entry", async () => {
    const place = path.join(folder.path, "damaged");
    fs.cpSync(whole, place, { recursive: true });
    const name = fs
      .globSync("receipts/*", { cwd: place })
      .find((file) => fs.readFileSync(path.join(place, file), "utf8") === ENTRIES[0].receipt);
    fs.appendFileSync(path.join(place, name), " ");
    assert.ok((await run("verify", place)).stderr.includes(`${name} does not match its checksum`));

    onAdd = ({ receipt, request }) =>
      receipt === ENTRIES[1].receipt
        ? refusal(400, "invalid-file")
        : [200, { key: "open", result: request ? "conflict" : "added" }];
    const { code, stdout } = await run("restore", place, "--receipts-only");
    assert.deepEqual([code, new Set(posted)], [3, new Set(ENTRIES.slice(1))]);
    assert.match(
      stdout,
      /2 added.*3 with a problem.\n.*is refused.*invalid-file.*\n.*its checksum\n.*conflicts.*"open"/,
    );
    assert.doesNotMatch(stdout, /[^\P{C}\n]/u);
  });

  test("if the agent takes no entry, a restore names the steps to a successor, and --receipts-only then replaces nothing", async () => {
    onAdd = () => refusal(500, "name-taken");
    const { code, stdout } = await run("restore", whole);
    assert.deepEqual([code, new Set(posted)], [3, new Set(ENTRIES.slice(0, 2))]);
    assert.match(stdout, /name-taken[^]*suspend-name[^]*formerly: \["shop"\][^]*--receipts-only/);

    onAdd = () => refusal(400, "invalid-file");
    assert.match((await run("restore", whole, "--receipts-only")).stdout, /5 with a problem[^]*needs a successor/);

    reset();
    const earlier = await instance();
    assert.equal((await run("restore", whole, "--receipts-only")).code, 0);
    assert.deepEqual([posted.length, await instance()], [ENTRIES.length, earlier]);
  });

  test("a restore says that the agent takes no new request, but only if that is so", async () => {
    const restore = async () => (await run("restore", whole, "--receipts-only")).stdout;
    isRestoring = false;
    onAdd = () => refusal(400, "invalid-file");
    assert.doesNotMatch(await restore(), /no new request/);
    onAdd = () => refusal(500, "name-taken");
    assert.match(await restore(), /name-taken.*\nIt takes no new request/);
  });

  test("the JSON has each reason for the exit code 3 among its warnings", async () => {
    const place = path.join(folder.path, "incomplete-as-json");
    onList = (at) => (at === 0 ? list(at) : refusal(500, "corrupt"));
    for (const command of ["backup", "verify", "restore"])
      assert.match((await warningsOf(command, place)).join(), /lacks receipts, because .*corrupt/, command);

    onAdd = ({ request }) => [200, { key: "open", result: request ? "conflict" : "added" }];
    assert.match((await warningsOf("restore", whole, "--receipts-only")).join(), /conflicts.*"open"/);
    onAdd = () => refusal(500, "name-taken");
    assert.match((await warningsOf("restore", whole, "--receipts-only")).join(), /name-taken[^]*needs a successor/);
  });

  test("if the agent fails half way, the backup has the backend and the first receipts, and every command warns", async () => {
    const place = path.join(folder.path, "incomplete");
    onList = (at) => (at === 0 ? list(at) : refusal(500, "corrupt"));
    for (const command of ["backup", "verify", "restore"]) {
      const { code, stdout } = await run(command, place);
      assert.equal(code, 3, command);
      assert.match(stdout, /warning: the backup lacks receipts, because .*corrupt/);
    }
    assert.deepEqual(new Set(posted), new Set(ENTRIES.slice(0, 2)));
  });

  test("a backend without an agent is backed up, and the backup says that it has no receipts", async () => {
    const place = path.join(folder.path, "plain");
    const { code, stdout } = await runOperator(deployment.url, ["backup", place]);
    assert.equal(code, 0);
    assert.match(stdout, /The backup has no receipts/);
    assert.match((await run("restore", place, "--receipts-only")).stderr, /has no receipts/);
  });

  test("an app that turns away every unknown path passes `status` and `restore`, but no backup drops its receipts unasked", async () => {
    const place = path.join(folder.path, "behind-a-login");
    await operate(url, "backup", place, "--backend-only");
    for (const status of [302, 401, 403]) {
      otherwise = [status];
      const { code, stdout } = await run("status");
      assert.equal(code, 0, stdout);
      assert.match(stdout, /^Agent +none found/m);
    }
    assert.equal((await run("restore", place)).code, 0);

    onList = () => otherwise;
    const backup = await run("backup", `${place}-2`);
    assert.equal(backup.code, 3);
    assert.match(backup.stdout, /lacks receipts.*HTTP 403.*--backend-only/);

    // The route itself refuses the token.
    otherwise = refusal(401, "unauthenticated");
    assert.equal((await run("status")).code, 3);
  });

  test("a backup stops before its first page if another has finished in its place meanwhile", async () => {
    const place = path.join(folder.path, "contested");
    onList = (at) => {
      if (at === 0) fs.cpSync(whole, place, { recursive: true });
      return [200, { entries: [ended("later")], next: null }];
    };
    assert.match((await run("backup", place)).stderr, /already contains a backup/);
    assert.equal((await run("verify", place)).code, 0);
  });
});

describe("erase-user", () => {
  /** A backend and an agent in memory. The call with the number `failing` takes effect, and its answer is lost. */
  class World {
    devices = ["u-1", "u-2"];
    conversations = new Set(["agent:u-1", "agent:u-2"]);
    entries = [ended("own"), ended("team", ["user:ben", "user:dana"])];
    files = new Set([digestOf("own"), digestOf("team")]);
    calls = 0;
    failing = 0;

    #answer(answer) {
      if (++this.calls === this.failing) throw new Failure("killed");
      return answer;
    }

    #command(name, { after = "0", digest }) {
      if (name === "devices") return { devices: this.devices };
      if (name === "delete-file") return { deleted: Number(this.files.delete(digest)) };
      if (name === "erase-user") return { devices: this.devices.splice(0).length };
      const next = Number(after) + 1;
      return { devices: this.devices.slice(next - 1, next), next: next < this.devices.length ? `${next}` : null };
    }

    /** Forgets one conversation in each call. */
    #erase({ devices, receipts }) {
      if (devices.length > 1_000) throw new Failure("too-large");
      const isDone = !devices.some((device) => this.conversations.delete(device));
      if (receipts) this.entries = this.entries.slice(-1);
      return { isDone, withdrawn: 0, conversations: Number(!isDone), receipts: 0, kept: isDone ? ["team"] : [] };
    }

    run(options) {
      const world = this;
      return COMMANDS["erase-user"].run({
        argument: "dana",
        withReceipts: true,
        confirm: async () => {},
        deployment: { call: async (name, fields) => this.#answer(this.#command(name, fields)) },
        agent: {
          async *pages() {
            yield world.#answer(world.entries);
          },
          post: async (_path, call) => this.#answer(this.#erase(call)),
        },
        ...options,
      });
    }

    get left() {
      return [this.devices.length, this.conversations.size, this.entries.length, [...this.files]];
    }
  }

  test("a second run finishes one that was killed after any call, and a team keeps its receipt and its file", async () => {
    const whole = new World();
    assert.match((await whole.run()).text, /other people's evidence too:\n +"team"/);
    for (let failing = 1; failing <= whole.calls; failing += 1) {
      const world = Object.assign(new World(), { failing });
      await assert.rejects(world.run(), /killed/);
      await world.run();
      assert.deepEqual(world.left, [0, 0, 1, [digestOf("team")]], `killed after call ${failing}`);
    }
  });

  test("a user with more devices than one call can name is erased", async () => {
    const world = new World();
    world.devices = Array.from({ length: 4_000 }, (_, index) => `u-${4_000 - index}`);
    await world.run();
    assert.deepEqual(world.left, [0, 0, 1, [digestOf("team")]]);
  });

  test("without --receipts, no file is deleted", async () => {
    const world = new World();
    await world.run({ withReceipts: false });
    assert.deepEqual(world.left, [0, 0, 2, [digestOf("own"), digestOf("team")]]);
  });

  test("nothing changes without a confirmation, or if the agent that is needed does not answer", async () => {
    const failingWith = (error) => ({
      pages: () => ({ [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) }),
      serves: async () => false,
    });
    for (const [options, message] of [
      [{ confirm: (preview) => Promise.reject(new Failure(preview)) }, /alone: 1, .* DELETED. With a team: 1/],
      [{ agent: failingWith(new Failure("down")), withReceipts: false }, /Nothing was changed/],
      [{ agent: failingWith(new MissingRoute("none")) }, /Nothing was changed/],
    ]) {
      const world = new World();
      await assert.rejects(world.run(options), message);
      assert.deepEqual(world.left, new World().left);
    }
  });
});
