// Tests that every route to an agent's Durable Object reaches the object in the configured jurisdiction. workerd does
// not implement jurisdictions, so the Workers run in Node against a fake namespace.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { SignJWT } from "jose";
import { withLocalAgentWebhooks } from "../../apps/cli/worker/local_agent_webhooks.js";
import { withPlacement as placeBackend } from "../../edge/js/object_placement.js";
import { withPlacement } from "../../target/client-package/dist/cloudflare/placement.js";
import { ENTRY_POINTS } from "../../www/build/entry_points.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { root } from "../support/project.mjs";
import { templateWorker } from "../support/template_worker.mjs";

/** @import { TestContext } from "node:test" */

const PLACED = { CONCLAVE_JURISDICTION: "eu", CONCLAVE_LOCATION_HINT: "weur" };
const TOKEN = "o".repeat(43);

/**
 * Creates a fake namespace that appends `JURISDICTION/NAME near HINT` to `reached` for each stub. It follows
 * https://developers.cloudflare.com/durable-objects/reference/data-location/: a name has a different id in each
 * jurisdiction, a restricted namespace rejects the ids of other jurisdictions, and the binding itself accepts all ids.
 * @param {string[]} reached @param {string} [jurisdiction]
 */
function fakeNamespace(reached, jurisdiction = "") {
  const respond = async () => ({ status: 200, body: {} });
  const stub = {
    start: async () => "agent:x",
    fetch: async () => new Response(),
    listOrders: respond,
    pause: async () => undefined,
    conclaveOperate: respond,
    conclaveWebhook: async () => 204,
  };
  /** @param {string} id @param {{ locationHint?: string | undefined }} [options] */
  const get = (id, { locationHint = "the caller" } = {}) => {
    if (jurisdiction && !id.startsWith(`${jurisdiction}/`)) throw new TypeError("the id is in another jurisdiction");
    reached.push(`${id} near ${locationHint}`);
    return stub;
  };
  return {
    get,
    getByName: (/** @type {string} */ name, /** @type {object} */ options) => get(`${jurisdiction}/${name}`, options),
    idFromString: (/** @type {string} */ id) => id,
    jurisdiction: (/** @type {string} */ wanted) => fakeNamespace(reached, wanted),
  };
}

/**
 * Loads a Worker without its backend, sends it `requests` with the variables `PLACED`, and returns the objects that
 * they reached through `binding`.
 * @param {TestContext} t @param {string} entry @param {string} binding @param {[string, RequestInit][]} requests
 */
async function objectsReachedBy(t, entry, binding, requests) {
  const folder = temporaryFolder();
  t.after(() => folder.remove());
  const stubs = {
    "cloudflare:workers": "export class DurableObject {}; export const env = { STAND_IN_LOGIN: 'local' };",
    "conclave/worker": `export const routeConclave = async () => null;
      export let ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard;`,
    "@conclave/client/conclave_web_client_bg.wasm": "export default null;",
  };
  const alias = Object.fromEntries(ENTRY_POINTS);
  for (const [index, [name, source]] of Object.entries(stubs).entries()) {
    alias[name] = path.join(folder.path, `stub${index}.js`);
    fs.writeFileSync(alias[name], source);
  }
  const outfile = path.join(folder.path, "worker.mjs");
  const entryPoints = [path.join(root, entry)];
  const loader = /** @type {const} */ ({ ".wasm": "empty" });
  await build({ entryPoints, outfile, bundle: true, format: "esm", alias, loader, logLevel: "error" });
  const { default: worker } = await import(pathToFileURL(outfile).href);
  /** @type {string[]} */
  const reached = [];
  const env = { ...PLACED, CONCLAVE_OPERATOR_TOKEN: TOKEN, WORKER_SECRET: TOKEN, [binding]: fakeNamespace(reached) };
  for (const [route, init] of requests) await worker.fetch(new Request(`http://localhost${route}`, init), env, {});
  return reached;
}

test("withPlacement() applies each variable that is set, as the backend does", () => {
  for (const [jurisdiction, hint, expected] of [
    ["eu", "weur", "eu/a near weur"],
    ["eu", undefined, "eu/a near the caller"],
    [undefined, "oc", "/a near oc"],
    [undefined, undefined, "/a near the caller"],
    ["", "", "/a near the caller"],
  ]) {
    const reached = [];
    const env = { CONCLAVE_JURISDICTION: jurisdiction, CONCLAVE_LOCATION_HINT: hint };
    withPlacement(fakeNamespace(reached), env).getByName("a");
    placeBackend(fakeNamespace(reached), hint || undefined, jurisdiction || undefined).getByName("a");
    assert.deepEqual(reached, [expected, expected]);
  }
});

for (const layers of [["chat"], ["chat", "assistant"]]) {
  test(`every route of the ${layers.at(-1)} template reaches the placed assistant`, async (t) => {
    const { entry, remove } = templateWorker(layers, "http://shop.invalid");
    t.after(remove);
    const headers = { cookie: "stand-in-user=ann@example.org" };
    const reached = await objectsReachedBy(t, path.join(entry, "../index.ts"), "Assistant", [
      ["/api/assistant", { method: "POST", headers }],
      ["/api/orders", { headers }],
      ["/conclave/agent-operator/health", { headers: { authorization: `Bearer ${TOKEN}` } }],
    ]);
    assert.deepEqual(reached, Array(3).fill("eu/assistant near weur"));
  });
}

test("the cloudflare-agent example starts the placed agent and forwards webhooks to it", async (t) => {
  const reached = await objectsReachedBy(t, "examples/cloudflare-agent/worker.ts", "COUNTER", [
    ["/counter/start", { method: "POST" }],
    ["/counter/webhook", { method: "POST" }],
  ]);
  assert.deepEqual(reached, Array(2).fill("eu/counter near weur"));
});

test("the Next.js example places both witnesses", async (t) => {
  const token = await new SignJWT({ aud: "deals" }).setProtectedHeader({ alg: "HS256" }).sign(Buffer.from(TOKEN));
  const reached = await objectsReachedBy(t, "examples/nextjs/worker/index.ts", "Witness", [
    ["/deals/1", { method: "DELETE", headers: { authorization: `Bearer ${token}` } }],
  ]);
  assert.equal(reached.length, 2);
  for (const object of reached) assert.match(object, /^eu\/.+ near weur$/);
});

test("a backend in a jurisdiction wakes its Worker's agents, whether or not they are placed", async () => {
  const reached = [];
  const { ConclavePublicNetwork } = withLocalAgentWebhooks({ ...PLACED, Agent: fakeNamespace(reached) });
  for (const id of ["eu/placed", "/unplaced"]) {
    const { status } = await ConclavePublicNetwork.fetch(`https://conclave.invalid/${id}`, { method: "POST" });
    assert.equal(status, 204);
  }
  assert.deepEqual(reached, ["eu/placed near the caller", "/unplaced near the caller"]);
});
