// Tests `conclave dev` from the packed release, with and without the gateway's package.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { text as readText } from "node:stream/consumers";
import { afterEach, beforeEach, describe, test } from "node:test";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { GATEWAY_PACKAGE } from "../../apps/cli/shared/native_binaries.mjs";
import { connect } from "../support/clients.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { KeySetServer, keyPair } from "../support/issuer.mjs";
import { BACKUP_KEY } from "../support/operator.mjs";
import { OLDEST_NODE } from "../support/project.mjs";
import { UserMachine, waitForExit, pressCtrlC, waitUntilReady } from "../support/release.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { Health } from "../support/wire.mjs";

describe("conclave dev", () => {
  let user;

  beforeEach(() => {
    user = new UserMachine().unpack("conclave");
  });
  afterEach(() => user.stop());

  const identifierAt = async (url) => (await connect(url).configuration.getConfiguration({})).identifier;

  test("runs on the oldest supported Node without the gateway, and keeps its data after being killed", async () => {
    const group = envelopes.groupId();
    const textsAt = async (url) =>
      (await connect(url).query.query({ queries: [{ topic: envelopes.groupTopic(group) }] })).envelopes.map(
        envelopes.textOf,
      );
    const first = await waitUntilReady(user.start(["dev"], [OLDEST_NODE]));
    await connect(first).publish.publish({ envelopes: [envelopes.groupMessage(group, "kept")] });
    await user.stopChildren();

    const again = await waitUntilReady(user.start(["dev"]));
    const fresh = await waitUntilReady(user.start(["dev", "--fresh"]));
    assert.deepEqual([await textsAt(again), await textsAt(fresh)], [["kept"], []]);
    assert.notEqual(await identifierAt(fresh), await identifierAt(again));
  });

  test("logs a message and waits while the JWKS server is unreachable", async (t) => {
    const issuer = await KeySetServer.start([await keyPair("late", "ES256")]);
    t.after(() => issuer.stop());
    issuer.misbehave = (_, response) => response.destroy();
    const variables = ["CONCLAVE_AUTH_ENABLED=true", `CONCLAVE_AUTH_JWKS_URL=${issuer.url}`];
    const dev = user.start(["dev", "--fresh", ...variables.flatMap((variable) => ["--var", variable])]);
    await until("the wait", () => /waiting for the key set|missing bearer/.test(dev.stderr), 2 * DEFAULT_DEADLINE_MS);
    assert.doesNotMatch(dev.stderr, /missing bearer/);
    issuer.misbehave = undefined;
    await waitUntilReady(dev);
  });

  for (const [how, stop] of [
    ["Ctrl-C", pressCtrlC],
    ["SIGTERM", (dev) => dev.kill("SIGTERM")],
  ]) {
    test(`serves native gRPC if the gateway package is installed, and cleans up on ${how}`, async () => {
      const dev = user.unpack(GATEWAY_PACKAGE).start(["dev", "--fresh"]);
      const baseUrl = await waitUntilReady(dev);
      const SERVING = 1;
      assert.equal((await createClient(Health, createGrpcTransport({ baseUrl })).check({})).status, SERVING);
      assert.equal(await stop(dev), 0, dev.stderr);
      assert.deepEqual(dev.lines, [`ready ${baseUrl}`]);
      assert.deepEqual(fs.readdirSync(user.env.TMPDIR), []);
      await assert.rejects(fetch(baseUrl));
    });
  }

  for (const [how, words] of Object.entries({ "with the gateway": [], "without the gateway": ["--no-gateway"] })) {
    test(`--host accepts non-local connections, as needed in a container, ${how}`, async () => {
      const dev = user.unpack(GATEWAY_PACKAGE).start(["dev", "--fresh", "--host", "0.0.0.0", ...words]);
      const { hostname, port } = new URL(await waitUntilReady(dev));
      assert.equal(hostname, "127.0.0.1");
      assert.match(dev.stderr, /warning: .*without a credential/);
      // Only a socket bound to all interfaces is reachable at 127.0.0.2. The `Host` header makes the request look as if
      // it came from another machine.
      const call = async (origin) => {
        const headers = { host: "devbox", origin, "content-type": "application/grpc-web+proto" };
        const url = `http://127.0.0.2:${port}/conclave.router.v1.RouterService/GetInstance`;
        const [response] = await once(http.request(url, { method: "POST", headers }).end(Buffer.alloc(5)), "response");
        return /grpc-status: ?0/.test(await readText(response));
      };
      assert.deepEqual([await call("http://localhost:5173"), await call("https://hostile.example")], [true, false]);
    });
  }

  test("fails if the port or state folder is in use, and restarts the runtime after a crash", async () => {
    const dev = user.start(["dev"]);
    const url = await waitUntilReady(dev);
    const { port } = new URL(url);
    assert.match(await user.run(1, "dev", "--port", port), /^error: port \d+ is in use: .*--port.*\n$/);
    assert.match(await user.run(1, "dev"), /is using the data in \.conclave\/state/);
    process.kill(
      fs
        .readdirSync(user.file(".conclave/state/processes"))
        .map(Number)
        .find((pid) => pid !== dev.process.pid),
      "SIGKILL",
    );
    await until("the restart", () => dev.stderr.includes("the runtime died (SIGKILL)"));
    assert.match(await identifierAt(url), /^local-/);
  });

  test("reads variables from .dev.vars and --var, and reports an invalid one by name", async () => {
    user.write(".dev.vars", "# mine\nCONCLAVE_IDENTIFIER='a\"$&\\b'\nCONCLAVE_MAX_QUERY_LIMIT=many\n");
    assert.match(await user.run(1, "dev"), /CONCLAVE_MAX_QUERY_LIMIT/);
    assert.equal(
      await identifierAt(await waitUntilReady(user.start(["dev", "--var", "CONCLAVE_MAX_QUERY_LIMIT=500"]))),
      'a"$&\\b',
    );
  });

  test("serves edits to the app's files but not its dotfiles, and keeps the files on exit", async () => {
    user.write("app/.env", "private");
    const dev = user.start(["dev"]);
    const url = await waitUntilReady(dev);
    user.write("app/index.html", "edited");
    assert.equal(await (await fetch(`${url}/app/`)).text(), "edited");
    assert.equal((await fetch(`${url}/app/.env`)).status, 404);
    await pressCtrlC(dev);
    assert.equal(user.read("app/index.html"), "edited");
  });

  test("`conclave operate` finds the dev server's token, and does not send it to any other URL", async () => {
    const url = await waitUntilReady(user.start(["dev"]));
    Object.assign(user.env, BACKUP_KEY);
    await waitForExit(user.start(["operate", "backup", "copy", "--url", url], [OLDEST_NODE]));
    await waitForExit(user.start(["operate", "verify-backup", "copy", "--url", url], [OLDEST_NODE]));
    const rejection = await user.run(1, "operate", "status", "--url", "http://127.0.0.1:1");
    assert.match(rejection, /no token for http:\/\/127\.0\.0\.1:1: .*set the environment variable/);
    assert.ok(rejection.includes(`has the token for --url ${url}`), rejection);
  });

  test("`conclave operate` refers to the server log when a variable is invalid", async () => {
    const url = await waitUntilReady(
      user.start(["dev", "--var=CONCLAVE_TYPO=1", `--var=CONCLAVE_OPERATOR_TOKEN=${"x".repeat(32)}`]),
    );
    assert.match(await user.run(1, "operate", "status", "--url", url), /"nothing is served"/);
  });

  test("`conclave operate backup` refuses to write into the public folder", async () => {
    const url = await waitUntilReady(user.start(["dev"]));
    assert.match(await user.run(1, "operate", "backup", "app/copy", "--url", url), /app\/ is public/);
    assert.ok(!fs.existsSync(user.file("app/copy")));
  });
});
