// Smoke tests for `wrangler dev` and a dry-run deployment, run from the repository root. Both commands run the build
// command in wrangler.toml. Run this file on release builds, because the dry run would otherwise replace the quick
// builds with release builds. `wrangler dev` requests quick builds, but xtask keeps existing release builds of the same
// sources.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { describe, test } from "node:test";
import { promisify } from "node:util";
import { connect } from "../support/clients.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { Child } from "../support/machine.mjs";
import { root, tool } from "../support/project.mjs";
import { assertServesSite } from "../support/site.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const wrangler = tool("wrangler");
const environment = {
  ...process.env,
  PATH: `${path.dirname(process.execPath)}:${process.env.PATH}`,
  WRANGLER_SEND_METRICS: "false",
  CLOUDFLARE_CF_FETCH_ENABLED: "false",
};

// Nothing is rebuilt, but both commands still start Node, bundle, and run cargo's up-to-date check.
const TOOL_MS = 6 * DEFAULT_DEADLINE_MS;

describe("wrangler", () => {
  test("`wrangler dev` serves a publish, a subsequent query and the site", async () => {
    const state = temporaryFolder();
    const flags = ["dev", "--port", "0", "--inspector-port", "0", "--persist-to", state.path];
    const dev = new Child([wrangler, ...flags], { cwd: root, env: environment, detached: true });
    try {
      const address = () => /Ready on (http:[\w/.:]+)/.exec(dev.lines.join("\n"))?.[1];
      await until("wrangler to listen", () => address() ?? dev.process.exitCode, TOOL_MS);
      const url = address();
      assert.ok(url, dev.stderr);
      const client = connect(url);
      const SERVING = 1;
      await until("wrangler to serve", async () => (await client.health.check({})).status === SERVING);
      const group = envelopes.groupId();
      await client.publish.publish({ envelopes: [envelopes.groupMessage(group, "hello")] });
      const page = await client.query.query({ queries: [{ topic: envelopes.groupTopic(group) }] });
      assert.deepEqual(page.envelopes.map(envelopes.textOf), ["hello"]);
      await assertServesSite(url);
    } finally {
      if (dev.process.exitCode === null) process.kill(-dev.process.pid, "SIGKILL");
      await dev.ended;
      state.remove();
    }
  });

  test("`wrangler deploy --dry-run` accepts the configuration and bundles the worker", async () => {
    const output = temporaryFolder();
    try {
      const { stdout } = await promisify(execFile)(wrangler, ["deploy", "--dry-run", "--outdir", output.path], {
        cwd: root,
        env: environment,
        timeout: TOOL_MS,
      });
      assert.match(stdout, /Total Upload/);
    } finally {
      output.remove();
    }
  });
});
