// Tests Rust destructors that the garbage collector runs. The runtime allows no I/O at that point.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Deployment } from "../support/deployment.mjs";
import { request } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";

process.env.MINIFLARE_WORKERD_V8_FLAGS = "--expose-gc";

test("collecting an ended request's timer and message stream does not lose the WebAssembly instance", async (t) => {
  const deployment = await Deployment.start({ shards: 1, testBuild: true, direct: true });
  t.after(() => deployment.stop());
  const get = (path) => request(deployment.url, `/fail/worker/${path}`, { method: "GET" });
  assert.equal((await get("abandon")).status, 200);
  await until("the destructors to finish", async () => (await get("collect")).body.toString() === "1");
  assert.doesNotMatch(deployment.log, /instance is lost/);
});
