// Builds the deal room, an example that 0.9.0 shipped and that users have copied, against the packed release, and runs
// its main path in Chromium. The fixture is that release's folder, unchanged.

import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { collectErrors, launch } from "../support/browser.mjs";
import { press, send, waitForCertified } from "../support/chat_page.mjs";
import { root, tool } from "../support/project.mjs";
import { UserMachine, waitForExit } from "../support/release.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { extract } from "./fixture.mjs";

const FIXTURE = path.join(root, "tests/fixtures/examples/deal-room-0.9.0.tar.br");
const DEPENDENCIES = [
  "wrangler",
  "react",
  "react-dom",
  "@types/react",
  "@types/react-dom",
  "@cloudflare/workers-types",
];

test("a copy of 0.9.0's deal room builds, reports an agreement, and shows its record to support", async () => {
  await using cleanup = new AsyncDisposableStack();
  const machine = cleanup.adopt(new UserMachine(), (one) => one.stop());
  extract(FIXTURE, machine.unpack("conclave", "@conclave/client"));
  for (const name of DEPENDENCIES) machine.link(name);
  machine.write(".dev.vars", "STAND_IN_LOGIN=local");
  for (const project of [".", "worker"]) await waitForExit(machine.spawn([tool("tsc"), "--project", project]));
  await waitForExit(machine.spawn([tool("vite"), "build"]));
  const { startApp } = await import(pathToFileURL(machine.file("node_modules/conclave/testing/index.mjs")).href);
  const app = cleanup.use(await startApp({ config: machine.file("wrangler.jsonc") }));
  const browser = cleanup.adopt(await launch(), (one) => one.close());

  /** @type {string[][]} */
  const errors = [];
  /** @param {string} name */
  async function signIn(name, url = app.origin) {
    const page = await (await browser.newContext()).newPage();
    errors.push(collectErrors(page, name));
    await page.goto(url);
    await page.getByLabel("Your email address").fill(`${name}@example.org`);
    await press(page, "Sign in");
    await page.getByRole("button", { name: "Sign out" }).waitFor();
    return page;
  }

  const [ann, ben] = await Promise.all([signIn("ann"), signIn("ben")]);
  await ann.getByLabel("What is it about?").fill("A bike");
  await ann.getByLabel("The other person's email address").fill("ben@example.org");
  await press(ann, "Open the deal");
  await send(ann, "The bike for 400 EUR?");
  await ben.goto(ann.url());
  await waitForCertified(ben, "The bike for 400 EUR?");
  await send(ben, "I accept");
  const hasAgreement = () => app.logs().some((/** @type {string} */ line) => line.startsWith("Agreement in deal"));
  await until("the agreement", hasAgreement, 2 * DEFAULT_DEADLINE_MS, 100);

  const support = await signIn("support", ann.url());
  await support.getByTestId("post").getByText("I accept", { exact: true }).waitFor();
  assert.equal(await support.locator("[data-verdict]").getAttribute("data-verdict"), "open-ended");
  assert.deepEqual(errors.flat(), []);
});
