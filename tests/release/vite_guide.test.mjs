// Applies docs/vite.md to `support/existing_app`, a marketplace with its own Worker and login that does not use
// Conclave yet. Every change comes from the guide. No network latency is added, because the guide itself is under test.
// Each test depends on the previous one.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { unpack } from "../../apps/cli/tools/unpack.mjs";
import { assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { launch } from "../support/browser.mjs";
import { exportTo, press, send, waitForCertified } from "../support/chat_page.mjs";
import { withLocalArchives } from "../support/local_archives.mjs";
import { NotifiedDevice } from "../support/notified_device.mjs";
import { root, tool } from "../support/project.mjs";
import { PushReceiver } from "../support/push.mjs";
import { UserMachine, assertServesNoSecret, waitForExit, pressCtrlC, waitUntilServing } from "../support/release.mjs";
import { read, readSamples } from "../support/samples.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const GUIDE = "docs/vite.md";
const LINES_MAX = 42;
const PACKAGES = ["conclave", "@conclave/client"];
const PLUGIN = "@cloudflare/vite-plugin";

const [install, ...blocks] = readSamples(GUIDE, "\\w+");
const newFiles = read(GUIDE).match(/(?<=Save this as `)[^`]+/g);

/**
 * The guide's changes, as diffs. A diff's code fence names its file. Any other block is a new file, which is converted
 * to a diff that only adds lines.
 */
const changes = blocks.map(({ label, code }) =>
  label ? { file: label, diff: code } : { file: newFiles.shift(), diff: code.replace(/^(?=.*\n)/gm, "+") },
);

/** The files copied from the starter app, which supply the tool versions and TypeScript settings. */
const FROM_THE_STARTER = ["package.json", "tsconfig.json", "worker/tsconfig.json"];

describe("the guide for an existing app", () => {
  const user = new UserMachine();
  let browser, pushService, server, origin, seller, buyer;

  /**
   * Unpacks and links the packages instead of running a real install, which would double this test's duration and which
   * quick_start.test.mjs already covers. Only Cloudflare's plugin is downloaded, because it is not in the checkout.
   */
  async function installQuickly() {
    assert.equal(withLocalArchives(install.code), withLocalArchives(`npm install ${PACKAGES.join(" ")}\n`));
    user.unpack(...PACKAGES).linkDependencies();
    const version = JSON.parse(user.read("package.json")).devDependencies[PLUGIN];
    const archive = (await waitForExit(user.shell(`npm pack --silent ${PLUGIN}@${version}`))).trim();
    unpack(user.file(archive), user.file(`node_modules/${PLUGIN}`));
    for (const name in JSON.parse(user.read(`node_modules/${PLUGIN}/package.json`)).dependencies) user.link(name);
  }

  function apply({ file, diff }) {
    const [removed, added] = [/^\+.*\n/gm, /^-.*\n/gm].map((other) => diff.replace(other, "").replace(/^./gm, ""));
    const source = removed === "" ? "" : user.read(file);
    assert.ok(source.includes(removed), removed);
    user.write(
      file,
      source.replace(removed, () => added),
    );
  }

  async function signIn(context, name) {
    const page = await context.newPage();
    await page.goto(origin);
    await page.getByLabel("Name").fill(name);
    await press(page, "Sign in");
    await page.getByRole("button", { name: "Notify me" }).waitFor();
    return page;
  }

  before(async () => {
    Object.assign(user.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false", NO_COLOR: "1" });
    fs.cpSync(path.join(root, "tests/support/existing_app"), user.folder, { recursive: true });
    for (const file of FROM_THE_STARTER) user.write(file, read(`apps/cli/init/templates/chat/${file}`));
    await installQuickly();
    for (const change of changes) apply(change);
    pushService = await PushReceiver.start();
    user.write(".dev.vars", `CONCLAVE_PUSH_LOCAL_ORIGINS=${pushService.origin}\n`);
    server = user.shell("npm run dev -- --host 127.0.0.1 --port 0");
    origin = await waitUntilServing(server);
    // Vite loads the Worker at its first request. On a busy machine, that takes longer than a page waits for an answer.
    await fetch(`${origin}/api/me`);
    browser = await launch();
    seller = await NotifiedDevice.launch(user.file("../profile"), origin, pushService);
  });
  after(async () => {
    await Promise.all([browser?.close(), seller?.context.close(), pushService?.stop()]);
    await user.stop();
  });

  test("the guide's changes are formatted, and their line count matches the guide and is at most 42", () => {
    const lines = changes.flatMap(({ diff }) => diff.match(/^\+.*\S/gm));
    assert.ok(lines.length <= LINES_MAX, `${lines.length} lines`);
    assert.match(read(GUIDE), new RegExp(`You add or change ${lines.length} lines`));
    for (const { file } of changes) {
      // The project's formatter handles only scripts, so wrap JSON in a function call to format it.
      const isJson = file.endsWith(".jsonc");
      const input = isJson ? `use(${user.read(file).trim()});\n` : user.read(file);
      const flags = [`--stdin-file-path=${isJson ? "settings.js" : file}`];
      if (isJson) flags.push("--quote-properties=preserve", "--trailing-commas=none");
      assert.equal(execFileSync(tool("biome"), ["format", ...flags], { cwd: root, input, encoding: "utf8" }), input);
    }
  });

  test("the dev server does not serve secret files", () =>
    assertServesNoSecret(user, origin, ".wrangler/state/probe.sqlite"));

  test("an offline seller gets push notifications, and the one for a later post links to the chat", async () => {
    const first = await signIn(seller.context, "ben");
    await press(first, "Notify me");
    await first.getByRole("button", { name: "Notify me" }).waitFor({ state: "detached" });
    await seller.goAway(first);

    const context = await browser.newContext();
    context.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    buyer = await signIn(context, "ann");
    await press(buyer, "Write to ben");
    await send(buyer, "Is it still for sale?");
    await seller.pushUntil("the plain notification", (shown) => shown.some(({ text }) => text === "New message: "));
    await waitForCertified(buyer, "Is it still for sale?");

    const second = await seller.context.newPage();
    await second.goto(origin);
    await second.locator(".conclave-summary", { hasText: "ann" }).click();
    await seller.subscribeBy(second, () => send(second, "Yes"));
    await waitForCertified(buyer, "Yes");
    await seller.goAway(second);

    await send(buyer, "I take it");
    const { link } = await seller.pushUntil("the post", (shown) => shown.find(({ text }) => text === "ann: I take it"));
    const third = await seller.context.newPage();
    await third.goto(link);
    await waitForCertified(third, "I take it");
    await assertAccessibleInBothThemes(third);
    assert.doesNotMatch(server.lines.join("\n") + server.stderr, /WARNING|reloading/);
  });

  test("the buyer can export the conversation and check it with `conclave verify`", async () => {
    await exportTo(buyer, user.file("history.jsonl"));
    assert.match(await user.run(4, "verify", "history.jsonl"), /3 messages between user "ann" and user "ben"/);
  });

  test("signing out hides the chat in the buyer's other tab", async () => {
    const other = await buyer.context().newPage();
    await other.goto(buyer.url());
    await waitForCertified(other, "I take it");
    await press(buyer, "Sign out");
    await buyer.getByLabel("Name").waitFor();
    await until("the chat to be hidden", async () => (await other.getByText("I take it").count()) === 0);
    assert.equal(other.url(), `${new URL(origin).origin}/`);
    await pressCtrlC(server);
  });

  test("the app passes type checking, builds, and passes `conclave deploy --dry-run`", async () => {
    await waitForExit(user.shell("npx tsc && npx tsc --project worker && npm run build"));
    assert.doesNotMatch(await user.run(0, "deploy", "--dry-run"), /warning:/);
  });
});
