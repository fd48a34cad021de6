// Runs examples/refund-desk on the packed release. Every approver reaches it over a delayed link.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { AgentRoute } from "../../apps/cli/shared/agent_route.mjs";
import { approvals, verifyApproval } from "../../target/approvals-package/dist/index.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { launch, watch } from "../support/browser.mjs";
import { root, tool } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { finished, UserMachine } from "../support/release.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const EXAMPLE = path.join(root, "examples/refund-desk");
const TEAM = ["ann", "ben", "cem"];
const TRIP_MS = 50;

const mailOf = (name) => `${name}@example.org`;
const cookieOf = (name) => ({ cookie: `user=${mailOf(name)}` });
/** Kim is the customer. */
const keyOf = (order) => `${mailOf("kim")}/${order}`;
const eventually = (what, probe) => until(what, probe, 2 * SOON_MS, 100);

/** The example, with the route by which a restore makes an agent wait. `?object=` names an empty object, as after a loss. */
const RESTORED_WORKER = `
  import { routeApprovals } from "@conclave/approvals/cloudflare";
  import example, { Desk as ExampleDesk } from "./index.js";
  export * from "./index.js";
  export class Desk extends ExampleDesk {
    options() { return { name: "desk" }; }
  }
  export default {
    async fetch(request, env, ctx) {
      const object = new URL(request.url).searchParams.get("object") ?? "desk";
      const answer = await routeApprovals(request, env.Desk, { authenticateOperator: () => ({ agent: object }) });
      return answer ?? example.fetch(request, { ...env, Desk: { getByName: () => env.Desk.getByName(object) } }, ctx);
    },
  };`;

const machine = new UserMachine();
before(async () => {
  machine
    .unpack("conclave", "@conclave/client", "@conclave/approvals")
    .link("wrangler")
    .link("react")
    .link("react-dom");
  fs.cpSync(EXAMPLE, machine.folder, { recursive: true });
  machine.write(".dev.vars", "STAND_IN_LOGIN=local");
  machine.write("worker/restored.js", RESTORED_WORKER);
  machine.write("restored.jsonc", machine.read("wrangler.jsonc").replace("worker/index.js", "worker/restored.js"));
  await finished(machine.spawn([tool("vite"), "build"]));
});
after(() => machine.stop());

/** Runs the example for the calling suite. */
function useDesk(vars, config = "wrangler.jsonc") {
  const devices = new Map();
  let app, link;
  before(async () => {
    const { startApp } = await import(pathToFileURL(machine.file("node_modules/conclave/testing/index.mjs")));
    app = await startApp({ config: machine.file(config), vars });
    link = Object.assign(await Relay.start(app.origin), { tripMs: TRIP_MS });
  });
  after(async () => {
    for (const device of devices.values()) await device.close();
    link?.stop();
    await app?.stop();
  });

  const logged = (start) => app.logs().filter((line) => line.startsWith(start));
  async function deviceOf(name) {
    const options = { url: `${link.url}/conclave`, store: ":memory:", headers: cookieOf(name) };
    if (!devices.has(name)) devices.set(name, await Endpoint.open(options));
    return devices.get(name);
  }
  /** Resolves with the answer, or with the HTTP status of a refusal. */
  async function call(name, method, target) {
    const response = await app.fetch(`/api/${target}`, { method, headers: cookieOf(name) });
    return response.ok ? response.json() : response.status;
  }
  return {
    call,
    deviceOf,
    setRestoring: (isRestoring) =>
      new AgentRoute(app.origin, { token: "any" }).post("/restoring", { isRestoring }, "isRestoring"),
    refund: (order, euros) => call("kim", "PUT", `refunds/${order}?euros=${euros}`),
    cancel: (order) => call("kim", "DELETE", `refunds/${order}`),
    payments: (key) => logged("Paid").filter((line) => line.endsWith(` ${key}`)),
    /** Waits for a mail, and returns the address in it, changed to go through the relay. */
    async mailedLink(name, key) {
      const isAbout = (line) => line.endsWith(`=${encodeURIComponent(key)}`);
      const mail = await eventually(`a mail to ${name}`, () => logged(`Mail to ${mailOf(name)}:`).find(isAbout));
      return mail.split(" ").at(-1).replace("http://127.0.0.1:8787", link.url);
    },
    /** Waits until a person's device shows a request with this status. */
    async shown(name, key, status = "open") {
      const list = approvals(await deviceOf(name), { from: ["agent:desk"] });
      const isWanted = (request) => request.key === key && request.status === status;
      const stop = list.subscribe(() => undefined);
      return eventually(`${key} to be ${status} for ${name}`, () => list.get().requests.find(isWanted)).finally(stop);
    },
  };
}

async function assertPaid(desk, key, euros) {
  await eventually(`the payment of ${key}`, () => desk.payments(key).length > 0);
  assert.deepEqual(desk.payments(key), [`Paid ${euros} EUR for ${key}`]);
}

describe("the refund desk within its hour", () => {
  const desk = useDesk();

  test("a mail links to the request, where one of three signs in and lowers an amount under 100 EUR", async (t) => {
    assert.deepEqual([await desk.refund(1, 80), await desk.refund(2, 99)], ["open", "open"]);
    const links = await Promise.all(TEAM.map((name) => desk.mailedLink(name, keyOf(1))));
    const browser = await launch();
    t.after(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(2 * SOON_MS);
    const errors = watch(page, "the desk");
    page.on("dialog", (dialog) => dialog.accept(mailOf("cem")));
    const press = (name) => page.getByRole("button", { name }).click();

    await page.goto(links[2]);
    await press("Sign in");
    await press("Change euros");
    await page.getByRole("textbox").fill("81");
    await page.getByRole("alert").filter({ hasText: /\w/ }).waitFor();
    await page.getByRole("textbox").fill("50");
    await press("Approve");
    await page.getByRole("status").filter({ hasText: "Approved with changes" }).waitFor();
    await assertPaid(desk, keyOf(1), 50);
    assert.deepEqual(await page.getByRole("heading").allInnerTexts(), [`Refund the order ${keyOf(1)}?`]);
    assert.deepEqual(errors, []);
  });

  test("another of the three approves alone, and had an hour for it", async () => {
    await desk.refund(2, 99);
    const request = await desk.shown("ann", keyOf(2));
    assert.equal(Math.round((request.expiresAt - request.askedAt) / 60_000), 60);
    await request.approve();
    await assertPaid(desk, keyOf(2), 99);
    assert.deepEqual([await desk.refund(2, 99), await desk.refund(2, 98)], ["approved", 409]);
  });

  test("from 100 EUR on, two of three must approve", async () => {
    await desk.refund(3, 100);
    for (const name of ["ann", "ben"]) await (await desk.shown(name, keyOf(3))).approve();
    await assertPaid(desk, keyOf(3), 100);
    const { decisions } = await desk.shown("ann", keyOf(3), "approved");
    assert.deepEqual(decisions.map(({ by }) => by).sort(), ["user:ann@example.org", "user:ben@example.org"]);
  });

  test("only its customer can cancel a refund, and only before it is approved", async () => {
    await desk.refund(4, 400);
    await (await desk.shown("ann", keyOf(4))).approve();
    await desk.shown("ben", keyOf(4));
    assert.equal(await desk.call("lee", "DELETE", "refunds/4"), 404);
    assert.deepEqual([await desk.cancel(4), await desk.cancel(3)], ["withdrawn", "approved"]);
    assert.equal((await desk.shown("ben", keyOf(4), "withdrawn")).note, "The customer has cancelled.");
    assert.deepEqual(desk.payments(keyOf(4)), []);
  });

  test("only the auditor gets a month's receipts, and each proves its outcome", async () => {
    const { askedAt } = await desk.shown("ben", keyOf(4), "withdrawn");
    const month = new Date(askedAt).toISOString().slice(0, 7);
    const receipts = await desk.call("aud", "GET", `receipts/${month}`);
    const outcomes = { 1: "edited", 2: "approved", 3: "approved", 4: "withdrawn" };
    assert.deepEqual(Object.keys(receipts), Object.keys(outcomes).map(keyOf));
    const registryKey = await (await desk.deviceOf("ann")).registryKey();
    const to = TEAM.map((name) => `user:${mailOf(name)}`);
    for (const [order, outcome] of Object.entries(outcomes)) {
      const expect = { asker: "agent:desk", to, key: keyOf(order), outcome };
      await verifyApproval(new Blob([receipts[keyOf(order)]]), { registryKey, expect });
    }
    for (const other of ["2020-12", "2999-01"])
      assert.deepEqual(await desk.call("aud", "GET", `receipts/${other}`), {});
    assert.equal(await desk.call("kim", "GET", `receipts/${month}`), 400);
  });

  test("Ann is not asked about her own refund, however she spells her address", async () => {
    for (const [order, name] of ["ann", "ANN", "ann+shop"].entries()) {
      await desk.call(name, "PUT", `refunds/${order}?euros=80`);
      const { to } = await desk.shown("ben", `${mailOf("ann")}/${order}`);
      assert.deepEqual(to, ["user:ben@example.org", "user:cem@example.org"]);
    }
    for (const name of ["%61nn", '"ann"', "ann "])
      assert.equal(await desk.call(name, "PUT", "refunds/9?euros=80"), 401);
  });
});

describe("the refund desk after its hour", () => {
  const desk = useDesk({ TEAM_SECONDS: "3" });

  test("a refund goes to the manager, who gets a mail and approves alone", async () => {
    const key = `${keyOf(5)}/manager`;
    await desk.refund(5, 400);
    await desk.mailedLink("mia", key);
    await (await desk.shown("mia", key)).approve();
    await assertPaid(desk, key, 400);
    assert.equal(await desk.refund(5, 400), "expired");
  });

  test("the manager's own refund goes to her deputy, and she can cancel it", async () => {
    const key = `${mailOf("mia")}/7/manager`;
    await desk.call("mia", "PUT", "refunds/7?euros=80");
    assert.deepEqual((await desk.shown("max", key)).to, ["user:max@example.org"]);
    assert.equal(await desk.call("mia", "DELETE", "refunds/7"), "withdrawn");
  });

  test("a customer can cancel a refund that the manager has", async () => {
    const key = `${keyOf(6)}/manager`;
    await desk.refund(6, 80);
    await desk.shown("mia", key);
    assert.equal(await desk.cancel(6), "withdrawn");
    await desk.shown("mia", key, "withdrawn");
  });
});

describe("the refund desk after a restore", () => {
  const desk = useDesk({}, "restored.jsonc");

  test("it answers 503 while its agent waits for its receipts", async () => {
    await desk.setRestoring(true);
    assert.deepEqual([await desk.refund(1, 80), await desk.cancel(1)], [503, 503]);
    await desk.setRestoring(false);
    assert.equal(await desk.refund(1, 80), "open");
  });

  test("it answers 503 while its agent has lost its key", async () => {
    assert.equal(await desk.refund(2, 80), "open");
    assert.equal(await desk.call("kim", "PUT", "refunds/3?euros=80&object=empty"), 503);
  });
});
