// Follows docs/quick-start.md on a machine without Rust, and tests the app that it makes. The commands, addresses and buttons come
// from the page. Only the port differs. There is one install, so each test continues where the one before ended.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessible } from "../support/accessibility.mjs";
import { ApprovalApp, USER, approveAfterLosingData } from "../support/approval_app.mjs";
import { launch } from "../support/browser.mjs";
import { root } from "../support/project.mjs";
import { request } from "../support/raw.mjs";
import { RELEASE, UserMachine, finished, pressCtrlC, ready, serving } from "../support/release.mjs";

const guide = fs.readFileSync(path.join(root, "docs/quick-start.md"), "utf8");

/** The code blocks, by the name in their fence, as in `sh start`. */
const blocks = Object.fromEntries(
  [...guide.matchAll(/^```\w+ ?(\S*)\n([^]*?)^```$/gm)].map(([, name, text]) => [name, text]),
);
const [APP, VERIFY] = guide.match(/(?<=<http:\/\/127\.0\.0\.1:8787)[^>]+/g);
const PRESSES = [...guide.matchAll(/[Pp]ress \*\*(.+?)\*\*/g)].map(([, label]) => label);

const EXAMPLE = path.join(root, "docs/examples/approval-app");

const WRANGLER_DEV = "npx wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0";
const COOKIE = { cookie: `stand-in-user=${USER}` };

const press = (page, name) => page.getByRole("button", { name }).click();

async function assertAccessibleInBothSchemes(page) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await assertAccessible(page);
  }
}

describe("the quick start", () => {
  const user = new UserMachine();
  let browser, server, app, story;

  before(async () => {
    Object.assign(user.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false", NO_COLOR: "1" });
    fs.cpSync(RELEASE, user.file("packages"), { recursive: true });
    const [init, ...start] = blocks.start.trim().split("\n");
    await finished(user.install(init));
    server = user.shell(`${start.join("\n")} -- --port 0`);
    const origin = await serving(server);
    user.folder = user.file("my-app");
    browser = await launch();
    app = new ApprovalApp(browser, origin);
  });
  after(async () => {
    await browser?.close();
    await user.stop();
  });

  /** Closes the pages, stops the server, and starts `command` on the same data. */
  async function restart(command) {
    for (const context of browser.contexts()) await context.close();
    await pressCtrlC(server);
    server = user.shell(command);
    app = new ApprovalApp(browser, await serving(server));
  }

  /** Stops the server, and continues in a new app from the plain template. It takes over the packages, so it must need no others. */
  async function moveToPlainApp(name) {
    await user.run(0, "init", name, "--template", "plain", "--from", RELEASE, "--no-install");
    const [plain, installed] = [`${name}/`, ""].map((folder) => JSON.parse(user.read(`${folder}package.json`)));
    assert.partialDeepStrictEqual(installed, {
      dependencies: plain.dependencies,
      devDependencies: plain.devDependencies,
    });
    await pressCtrlC(server);
    fs.renameSync(user.file("node_modules"), user.file(`${name}/node_modules`));
    user.folder = user.file(name);
  }

  test("the first start prints no warning", () => {
    assert.doesNotMatch([...server.lines, server.stderr].join("\n"), /WARNING/);
  });

  test("three commands and the page's buttons lead to a receipt, for a user who is new", async () => {
    assert.equal(blocks.start.trim().split("\n").length, 3);
    await finished(user.shell("! command -v cargo && ! command -v rustc"));
    const page = await app.open(await app.newDevice(), APP);
    await page.getByLabel("Email").fill("reader@example.org");
    await assertAccessibleInBothSchemes(page);
    const downloads = [];
    for (const label of PRESSES) {
      if (label === "Approve") await assertAccessibleInBothSchemes(page);
      const download = /pdf|receipt/.test(label) && page.waitForEvent("download");
      await press(page, label);
      if (download) downloads.push((await download).suggestedFilename());
    }
    assert.deepEqual(downloads, ["quote.pdf", "receipt.jsonl"]);
    assert.equal(await page.getByRole("link", { name: "Check a receipt" }).getAttribute("href"), VERIFY);

    await page.getByRole("log").getByText("I have ordered the chairs").waitFor();
    await page.getByRole("textbox", { name: "Message" }).fill("Do you sell tables?");
    await press(page, "Send");
    await page.getByRole("log").getByText("all I can buy is chairs").waitFor();
    assert.equal(await page.getByRole("log").getByRole("listitem").count(), 3, "the approval's own posts are left out");
    assert.deepEqual(app.errors, []);
  });

  test("with plain wrangler dev, a person who has cleared the site's data approves, a second device shows it, and an outsider checks it", async () => {
    await restart(WRANGLER_DEV);
    story = await approveAfterLosingData(app, user.folder);
    for (const page of [story.laptop, story.phone]) await assertAccessibleInBothSchemes(page);
    assert.deepEqual(app.errors, []);
  });

  test("the person retires the device that was lost, and rejects the next request on the phone", async () => {
    const { laptop, phone } = story;
    const devices = laptop.getByRole("region", { name: "Your devices" }).getByRole("listitem");
    await devices.nth(2).waitFor();
    laptop.once("dialog", (dialog) => dialog.accept());
    await press(devices.first(), "Retire");
    await devices.first().getByText("Retired").waitFor();

    await press(laptop, "Start a purchase");
    await press(phone, "Reject");
    await laptop.getByRole("status").filter({ hasText: "Rejected on another device" }).waitFor();
  });

  test("the built page runs no injected script, and another site cannot start an order", async () => {
    await assert.rejects(story.phone.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    const headers = { ...COOKIE, origin: "https://elsewhere.example" };
    assert.equal((await request(app.origin, "/api/orders", { headers })).status, 403);
  });

  test("the command checks the receipt, and notices a changed price", async () => {
    assert.ok((await finished(user.shell(blocks.check), 4)).includes(`${USER} approved`));
    await user.run(0, "verify", ...story.files, "--key", await app.serverKey());
    user.write("receipt.jsonl", user.read("receipt.jsonl").replaceAll("1,240", "1,249"));
    await finished(user.shell(blocks.check), 1);
  });

  test("the stand-in login believes nobody under a public name, even with its variable", async () => {
    const order = async (host) => (await request(app.origin, "/api/orders", { headers: { ...COOKIE, host } })).status;
    assert.deepEqual([await order("my-app.example"), await order(new URL(app.origin).host)], [401, 202]);
    const login = { headers: { host: "my-app.example" }, body: `email=${USER}` };
    assert.equal((await request(app.origin, "/api/login", login)).status, 403);
    for (const context of browser.contexts()) await context.close();
    await pressCtrlC(server);
  });

  test("the app's own test passes", async () => {
    assert.match(await finished(user.shell(blocks.test)), /pass 1$/m);
  });

  // Cloudflare starts a Worker before it accepts the upload. A deploy sends no `.dev.vars`.
  test("a dry run of wrangler deploy works, but the Worker that it would upload does not start", async () => {
    const output = await finished(user.shell("npx wrangler deploy --dry-run --outdir upload"));
    assert.match(output, /env\.Shop/);
    assert.doesNotMatch(output, /STAND_IN_LOGIN/);
    const { build, assets, ...settings } = JSON.parse(user.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
    user.write("upload/wrangler.json", JSON.stringify({ ...settings, main: "index.js", no_bundle: true }));
    const start = `import("conclave/testing").then(({ startApp }) => startApp({ config: "upload/wrangler.json" })).then((app) => app.stop())`;
    assert.match(await finished(user.spawn(["node", "-e", start]), 1), /To deploy, replace worker\/login\.ts/);
  });

  test("the code on the page is in the app", () => {
    const files = ["worker/shop.ts", "src/App.tsx"];
    assert.deepEqual(Object.keys(blocks), ["start", "check", ...files, "test", "backend"]);
    for (const file of files) {
      for (const line of blocks[file].split("\n")) assert.ok(user.read(file).includes(line.trim()), line);
    }
  });

  test("the backend also runs alone", async () => {
    server = user.shell(blocks.backend);
    assert.ok((await fetch(`${await ready(server)}/demo/`)).ok);
    assert.match(server.stderr, /Native gRPC +on the same port/);
  });

  test("the plain template gives two windows that talk, and a link from elsewhere registers no name", async () => {
    await moveToPlainApp("plain");
    await finished(user.shell("npx wrangler deploy --dry-run"));
    await restart("npm run dev -- --port 0");
    assert.doesNotMatch(server.stderr, /WARNING/);

    const alice = await app.open(await app.newDevice(), "/?name=lured&to=bob");
    await alice.getByRole("button", { name: /Start|Send/ }).waitFor();
    assert.deepEqual(await alice.evaluate(() => indexedDB.databases()), []);
    await assert.rejects(alice.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    await alice.getByLabel("Your name").fill("alice");
    await press(alice, "Start");
    const [bob] = await Promise.all([
      alice.context().waitForEvent("page"),
      alice.getByText("Open bob's window").click(),
    ]);
    for (const page of [alice, bob]) await page.getByLabel("Message").waitFor();
    await alice.getByLabel("Message").fill("hello, Bob");
    await press(alice, "Send");
    await bob.getByRole("listitem").filter({ hasText: "hello, Bob" }).filter({ hasText: "certified" }).waitFor();
    await assertAccessible(bob);

    const [download] = await Promise.all([bob.waitForEvent("download"), press(bob, "Export")]);
    await download.saveAs(user.file("history.jsonl"));
    const output = await user.run(4, "verify", "history.jsonl");
    const [fingerprint] = /([\dA-F]{4} ){3,}[\dA-F]{4}/.exec(output);
    user.write(fingerprint, "a forger's file, which must not be read");
    await user.run(0, "verify", "history.jsonl", "--key", fingerprint);
    await user.run(2, "verify", "history.jsonl", "--key", "no key");
  });

  test("the example approval app has at most 120 lines, and a person who has cleared the site's data approves in it", async () => {
    const lines = fs
      .readdirSync(EXAMPLE, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.name !== "wrangler.jsonc")
      .flatMap(({ parentPath, name }) => fs.readFileSync(path.join(parentPath, name), "utf8").trimEnd().split("\n"));
    assert.ok(lines.length <= 120, `${lines.length} lines`);
    for (const line of lines) assert.ok(line.length <= 120, line);

    await moveToPlainApp("approvals");
    // No code of the template may help.
    for (const name of ["index.html", "src", "worker", "public"]) fs.rmSync(user.file(name), { recursive: true });
    fs.cpSync(EXAMPLE, user.folder, { recursive: true });
    await finished(user.shell("echo STAND_IN_LOGIN=local >> .dev.vars"));
    await restart(WRANGLER_DEV);
    // The page opens only once, with a deadline. So wait here until the Worker has started.
    assert.match(await (await fetch(`${app.backend}/verify/`)).text(), /Check a receipt/);
    await approveAfterLosingData(app, user.folder);
    assert.deepEqual(app.errors, []);
  });
});
