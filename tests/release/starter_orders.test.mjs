// Who may cancel a request of the starter's Worker, once it asks a team as the quick start says. No device takes part, so there is no
// delayed link.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { parseEnv } from "node:util";
import { RELEASE, UserMachine } from "../support/release.mjs";
import { read } from "../support/samples.mjs";

const machine = new UserMachine();
let app;

/** Applies the quick start's diff. The guide indents its lines differently. */
function withTeam(source) {
  const [, diff] = /^```diff worker\/shop\.ts\n([^]*?)^```$/m.exec(read("docs/quick-start.md"));
  const flat = (text) => text.replace(/^[-+]? */gm, "");
  const [removed, added] = [/^\+.*\n/gm, /^-.*\n/gm].map((other) => flat(diff.replace(other, "")));
  assert.ok(flat(source).includes(removed));
  return flat(source).replace(removed, () => added);
}

before(async () => {
  machine.unpack("conclave").unpack("@conclave/client").link("wrangler");
  const { startApp } = await import(pathToFileURL(machine.file("node_modules/conclave/testing/index.mjs")));
  await machine.run(0, "init", "app", "--from", RELEASE, "--no-install");
  machine.folder = machine.file("app");
  const { build, assets, ...config } = JSON.parse(machine.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
  machine.write("wrangler.jsonc", JSON.stringify(config));
  machine.write("worker/shop.ts", withTeam(machine.read("worker/shop.ts")));
  app = await startApp({ config: machine.file("wrangler.jsonc") });
});
after(async () => {
  await app?.stop();
  await machine.stop();
});

async function call(name, method, id) {
  const headers = { cookie: `stand-in-user=${name}@example.org` };
  return (await app.fetch(`/api/orders?id=${id}`, { method, headers })).status;
}

test("only the user who started an order can repeat or cancel it, and its approver cannot", async () => {
  assert.equal(await call("kim", "POST", "chairs"), 202);
  assert.deepEqual([await call("ann", "POST", "chairs"), await call("ann", "DELETE", "chairs")], [409, 404]);
  assert.deepEqual([await call("kim", "POST", "chairs"), await call("kim", "DELETE", "chairs")], [202, 204]);
});

test("an approver cannot cancel a program's request, even after an order with its key", async () => {
  const secret = parseEnv(machine.read(".dev.vars")).APPROVALS_SECRET;
  const headers = { authorization: `Bearer ${secret}`, "content-type": "application/json" };
  const body = JSON.stringify({ to: "user:ann@example.org", key: "refund-7", text: "Refund 80 EUR?" });
  const ask = async () => (await app.fetch("/conclave/approvals", { method: "POST", headers, body })).json();
  await ask();
  assert.deepEqual([await call("ann", "POST", "refund-7"), await call("ann", "DELETE", "refund-7")], [409, 404]);
  assert.equal((await ask()).status, "open");
});
