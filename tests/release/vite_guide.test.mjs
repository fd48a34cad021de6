// Follows docs/vite.md in an app of the oldest supported Vite. The files, commands and addresses come from the page, with other ports.
// The packages are unpacked and not installed, and the link is not delayed, because this tests the page. Each test continues the one before.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { archiveName } from "../../apps/cli/init/release_folder.mjs";
import { launch } from "../support/browser.mjs";
import { KeySetServer, keyPair, now, sign } from "../support/issuer.mjs";
import { root, serve, tool } from "../support/project.mjs";
import { UserMachine, assertServesNoSecret, finished, pressCtrlC, ready, serving } from "../support/release.mjs";
import { LOCAL, read, samplesOf } from "../support/samples.mjs";
import { SOON_MS } from "../support/until.mjs";

const GUIDE = "docs/vite.md";
const [commands, environment, config, html, script, variables, diff] = samplesOf(GUIDE, "\\w+").map(({ code }) => code);
const [BOB, ALICE] = read(GUIDE).match(/(?<=<http:\/\/localhost:5173)[^>]+/g);
const [, SHOWN] = /Both tabs show `(.+?)`/.exec(read(GUIDE));

const VITE = [process.execPath, path.join(root, "tests/oldest/node_modules/vite/bin/vite.js")];

describe("the guide for an existing Vite app", () => {
  const user = new UserMachine();
  const [installClient, installCommand, startBackend] = commands.trim().split("\n");
  let browser, backend;

  before(async () => {
    for (const [line, name] of [
      [installClient, "@conclave/client"],
      [installCommand, "conclave"],
    ]) {
      assert.ok(line.endsWith(` ./packages/${archiveName(name)}`), line);
      user.unpack(name);
    }
    fs.mkdirSync(user.file("node_modules/.bin"));
    fs.symlinkSync("../conclave/conclave.mjs", user.file("node_modules/.bin/conclave"));
    user.write("package.json", JSON.stringify({ type: "module" }));
    user.write("index.html", `<!doctype html><meta charset="utf-8"><body>${html}</body>`);
    user.write("src/chat.ts", script);
    user.write("vite.config.js", `export default { ${config} };`);
    browser = await launch();
  });
  after(async () => {
    await browser?.close();
    await user.stop();
  });

  /** Starts the backend, and writes its address into `file`. */
  async function startBackendFor(file) {
    backend = user.shell(startBackend);
    user.write(file, environment.replace(LOCAL, await ready(backend)));
  }

  /** Opens the first address, the second, and the first again. The second tab sends "Hello", and both must show `shown`. */
  async function certifies(addresses, shown, firstProblem = /^$/) {
    const context = await browser.newContext();
    context.setDefaultTimeout(2 * SOON_MS);
    const tabs = [await context.newPage(), await context.newPage()];
    const problemOn = async (index) => {
      await tabs[index].goto(addresses[index]);
      await tabs[index].locator("button:enabled, [role=alert]:not(:empty)").waitFor();
      return tabs[index].locator("[role=alert]").textContent();
    };
    assert.match(await problemOn(0), firstProblem);
    assert.equal(await problemOn(1), "");
    assert.equal(await problemOn(0), "");
    await tabs[1].getByLabel("Message").fill("Hello");
    await tabs[1].getByRole("button", { name: "Send" }).click();
    for (const tab of tabs) await tab.getByRole("log").getByText(shown).waitFor();
    await context.close();
  }

  test("the script has no type error", async () => {
    user.link("vite");
    await finished(
      user.spawn([tool("tsc"), "--noEmit", "--strict", "--skipLibCheck", "--types", "vite/client", "src/chat.ts"]),
    );
  });

  test("two tabs certify a post under the dev server, which prints no warning and serves no secret", async () => {
    await startBackendFor(".env.development");
    const vite = user.spawn([...VITE, "--host", "127.0.0.1"]);
    const origin = await serving(vite);
    await certifies([origin + BOB, origin + ALICE], SHOWN);
    assert.equal(vite.stderr, "");
    await assertServesNoSecret(user, origin);
    await Promise.all([vite, backend].map(pressCtrlC));
  });

  test("two users of the app's login certify a post in the built app", async (t) => {
    const pair = await keyPair("login", "ES256");
    const keySet = await KeySetServer.start([pair]);
    t.after(() => keySet.stop());
    const site = await serve(user.file("dist"));
    t.after(() => site.stop());
    const settings = variables.replace("https://login.example/jwks.json", keySet.url);
    user.write(".dev.vars", `${settings}CONCLAVE_ALLOWED_ORIGINS=${site.url}\n`);
    await startBackendFor(".env.production");

    let changed = script;
    for (const hunk of diff.matchAll(/((?:^-.*\n)+)((?:^\+.*\n)+)/gm)) {
      const [removed, added] = hunk.slice(1).map((lines) => lines.replace(/^./gm, ""));
      assert.ok(changed.includes(removed), removed);
      changed = changed.replace(removed, added);
    }
    user.write("src/chat.ts", `const accessToken = () => query.get("token");\n${changed}`);
    await finished(user.spawn([...VITE, "build"]));

    const claims = { iss: "https://login.example", aud: "my-app", exp: now() + 3600 };
    const address = async (sub, to) => `${site.url}/?to=${to}&token=${await sign(pair, { ...claims, sub })}`;
    await certifies([await address("42", "7"), await address("7", "42")], "user:7: Hello (certified)", /user:7/);
  });
});
