// Which clock dates a post.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deploymentClock } from "./clock.ts";
import { Log } from "../../rules/log/log.ts";

test("a post's time follows the deployment's clock once the endpoint is online", async () => {
  let watcher;
  const now = deploymentClock({ log: new Log({}), watch: (given) => (watcher = given), call: async () => -1e9 });
  watcher([{ kind: "connection", state: "online" }]);
  await Promise.resolve();
  assert.ok(now() <= Date.now() - 1e9);
});
