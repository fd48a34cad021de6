// Tests the operator commands behind a proxy that limits requests, rejects them or responds to them itself.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../support/envelopes.mjs";
import { OPERATOR, operate, runOperator } from "../support/operator.mjs";
import { startProxy } from "../support/proxy.mjs";

/** The default of nginx's `client_max_body_size`. */
const NGINX_BYTES_MAX = 1 << 20;

const folder = temporaryFolder();
const place = path.join(folder.path, "backup");
const group = groupId();
let deployment, expected;

const read = async () =>
  (await connect(deployment.url).query.query({ queries: [{ topic: groupTopic(group) }] })).envelopes;
const limitTo = (bytes) => (request) => request.headers["content-length"] > bytes && 413;

before(async () => {
  deployment = await Deployment.start({ shards: 1, variables: OPERATOR });
  const envelopes = [..."abc"].map((letter) => groupMessage(group, letter.repeat(600_000)));
  await connect(deployment.url).publish.publish({ envelopes });
  expected = await read();
  await operate(deployment.url, "backup", place);
});
after(async () => {
  await deployment?.stop();
  folder.remove();
});

test("`restore` changes nothing if a proxy would reject one of its steps", async (t) => {
  const proxy = await startProxy(t, deployment.url);
  for (const reject of [limitTo(2_000), ({ url }) => url.endsWith("/restore-finish") && 403]) {
    proxy.reject = reject;
    const { stderr } = await runOperator(proxy.url, ["restore", place, "--yes"]);
    assert.deepEqual(await read(), expected);
    assert.match(stderr, /proxy.*HTTP 4\d\d[^]*Nothing was changed/);
  }
});

test("`restore` stays within a proxy's body size limit, even if the runtime restarts mid-page", async (t) => {
  const proxy = await startProxy(t, deployment.url);
  proxy.reject = limitTo(NGINX_BYTES_MAX);
  await operate(proxy.url, "restore", place);
  assert.deepEqual(await read(), expected);

  let hasBegun = false;
  let pieces = 0;
  proxy.reject = (request) => {
    hasBegun ||= request.url.endsWith("/restore-begin");
    if (hasBegun && request.url.endsWith("/restore-piece") && ++pieces === 3)
      process.kill(deployment.runtimes()[0].pid, "SIGKILL");
    return limitTo(200_000)(request);
  };
  await operate(proxy.url, "restore", place);
  assert.deepEqual([await read(), pieces > 3], [expected, true]);
});

test("a proxy's response is not mistaken for a response from the deployment", async (t) => {
  const proxy = await startProxy(t, deployment.url);
  for (const status of [200, 401, 404, 503]) {
    proxy.reject = () => status;
    const { code, stderr } = await runOperator(proxy.url, ["status"]);
    assert.equal(code, 1);
    assert.match(stderr, new RegExp(`a proxy or another server.*HTTP ${status}`));
  }
});

test("`backup` expands ~ to the home folder and makes an existing page file private", async () => {
  const page = path.join(folder.path, "home/registry/000000.page.age");
  fs.mkdirSync(path.dirname(page), { recursive: true });
  fs.writeFileSync(page, "", { mode: 0o644 });
  await runOperator(deployment.url, ["backup", "~/home"], { HOME: folder.path });
  assert.deepEqual([fs.statSync(page).size > 0, fs.statSync(page).mode & 0o077], [true, 0]);
});

test("--verbose logs each call and retry to standard error, without the token", async (t) => {
  const proxy = await startProxy(t, deployment.url);
  const quiet = await runOperator(proxy.url, ["topics"]);
  let calls = 0;
  proxy.reject = () => ++calls === 2 && 502;
  const { stdout, stderr } = await runOperator(proxy.url, ["topics", "--verbose"]);
  assert.equal(stdout, quiet.stdout);
  assert.doesNotMatch(quiet.stderr, /debug/);
  assert.match(stderr, /largest-topics status=502\n.*retrying delay=250ms.*\n.*largest-topics status=200/);
  assert.ok(!stderr.includes(OPERATOR.CONCLAVE_OPERATOR_TOKEN));
});
