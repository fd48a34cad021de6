// Who may cancel a request of the starter's Worker, once it asks a team as the quick start says, and what `conclave approvals` shows
// of it. No device takes part, so there is no delayed link.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { parseEnv } from "node:util";
import { RELEASE, UserMachine } from "../support/release.mjs";
import { read } from "../support/samples.mjs";

const machine = new UserMachine();
let app;

/** Applies the quick start's diff. The guide indents its lines differently. */
function withTeam(source) {
  const [, diff] = /^```diff worker\/shop\.ts\n([^]*?)^```$/m.exec(read("apps/approvals/docs/quick-start.md"));
  const flat = (text) => text.replace(/^[-+]? */gm, "");
  const [removed, added] = [/^\+.*\n/gm, /^-.*\n/gm].map((other) => flat(diff.replace(other, "")));
  assert.ok(flat(source).includes(removed));
  return flat(source).replace(removed, () => added);
}

before(async () => {
  machine.unpack("conclave", "@conclave/client", "@conclave/approvals").link("wrangler");
  const { startApp } = await import(pathToFileURL(machine.file("node_modules/conclave/testing/index.mjs")));
  await machine.run(0, "init", "app", "--template", "approvals", "--from", RELEASE, "--no-install");
  machine.folder = machine.file("app");
  machine.unpack("conclave");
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

const approvals = (code, ...words) => machine.run(code, "approvals", "--url", app.url, ...words);

test("`conclave approvals` shows the shop's own orders and a program's requests, with the token that init has made", async () => {
  const list = await approvals(0, "--to", "user:ann@example.org");
  assert.match(
    list,
    /^ASKED +KEY +STATUS +TO +STATE\n.* chairs +withdrawn +user:ann@.*\n.* refund-7 +open +user:ann@\S+ +no-device\n/,
  );
  assert.match(list, /^no-device +The user has no active device/m);
  assert.match(await approvals(0, "chairs"), /^Input +\{.*"quantity":3.*\nNeeds +2 of 3$[^]*^user:dana@/m);

  const keys = async (...words) => {
    const { approvals: found, hasOlder } = JSON.parse(await approvals(0, "--json", ...words));
    return [found.map(({ key }) => key), hasOlder];
  };
  assert.deepEqual(await keys("--limit", "1"), [["refund-7"], true]);
  assert.deepEqual(await keys("--to", "ben@example.org"), [["chairs"], false]);
  assert.deepEqual(await keys("--status", "open", "--since", "2020-01-01"), [["refund-7"], false]);
  assert.match(
    await machine.run(0, "operate", "devices", "user:ann@example.org", "--url", app.url),
    /^user:ann@example.org has no device/,
  );
});

test("`conclave approvals` lets no text rewrite the terminal, or pose as a row", async () => {
  // A key can have no control character.
  const key = "x\u202e";
  const text = "x\x1b[2J\x9b2J\u202e\nforged";
  const secret = parseEnv(machine.read(".dev.vars")).APPROVALS_SECRET;
  const headers = { authorization: `Bearer ${secret}`, "content-type": "application/json" };
  const body = JSON.stringify({ to: `user:${text}`, key, text, input: { [text]: text } });
  assert.equal((await app.fetch("/conclave/approvals", { method: "POST", headers, body })).status, 200);
  for (const words of [[], [key], ["--json"], [key, "--json"]]) {
    const printed = await approvals(0, ...words);
    assert.match(printed, /⟨U\+001B⟩/);
    assert.doesNotMatch(printed, /[^\P{C}\n]|^forged/mu);
  }
});

test("`conclave approvals` says what is wrong, and keeps the local token on this machine", async (t) => {
  const page = http.createServer((_, response) => response.end("<html>"));
  await once(page.listen(0, "127.0.0.1"), "listening");
  t.after(() => page.close());
  for (const [code, error, ...words] of [
    [1, /no request with the key "sofa"/, "sofa"],
    [2, /leave out the KEY/, "chairs", "--status", "open"],
    [2, /--since must be a time/, "--since", "1"],
    [2, /must start with https/, "--url", "http://example.org"],
    [1, /no token for https:/, "--url", "https://example.org"],
    [1, /is not from `routeApprovals`/, "--url", `http://127.0.0.1:${page.address().port}`],
  ])
    assert.match(await approvals(code, ...words), error);
  machine.write(".dev.vars", "CONCLAVE_OPERATOR_TOKEN=wrong");
  assert.match(await approvals(1), /rejects the token/);
});
