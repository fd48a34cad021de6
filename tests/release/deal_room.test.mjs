// Runs docs/examples/deal-room on the packed release, in Chromium over a delayed link. Each test continues where the one before ended.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { ApprovalApp, clearSiteData } from "../support/approval_app.mjs";
import { launch } from "../support/browser.mjs";
import { root, tool } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { finished, UserMachine } from "../support/release.mjs";

const TRIP_MS = 50;
const CONTRACT = { name: "contract.txt", mimeType: "text/plain", buffer: Buffer.from("Ann sells Harbour Street 5.") };
const HARBOUR = ["The draft", "Will you sell for 3 million?", "Sorry, a typo: 5 million?", "Yes, I accept."];
const MILL = "My limit is 2 million.";

const machine = new UserMachine();
/** The page reports a failure, and an export that a member has not confirmed, in a dialog. */
const dialogs = [];
let server, link, browser, app, ann, laptop, phone, cem;

before(async () => {
  machine.unpack("conclave").unpack("@conclave/client").link("wrangler").link("react").link("react-dom");
  fs.cpSync(path.join(root, "docs/examples/deal-room"), machine.folder, { recursive: true });
  machine.write(".dev.vars", "STAND_IN_LOGIN=local");
  await finished(machine.spawn([tool("vite"), "build"]));
  const { startApp } = await import(pathToFileURL(machine.file("node_modules/conclave/testing/index.mjs")));
  server = await startApp({ config: machine.file("wrangler.jsonc") });
  link = Object.assign(await Relay.start(server.origin), { tripMs: TRIP_MS });
  browser = await launch();
  app = new ApprovalApp(browser, link.url);
});
afterEach(() => assert.deepEqual([...dialogs, ...app.errors], []));
after(async () => {
  await browser?.close();
  link?.stop();
  await server?.stop();
  await machine.stop();
});

async function signIn(name, profile) {
  const page = await app.signIn(profile ?? (await app.newDevice()), `${name}@example.org`);
  page.on("dialog", (dialog) => (dialogs.push(dialog.message()), dialog.dismiss()));
  return page;
}

const press = (page, name) => page.getByRole("button", { name }).click();
const rowOf = (page, text) => page.getByRole("listitem").filter({ hasText: text });
/** A row of a new device has no status. */
const textsOn = (page) => rowOf(page, "·").locator("p").allInnerTexts();

/** Waits until all `readers` show the message, so that the next one does not cross it. */
async function say(page, text, readers) {
  await page.getByRole("textbox", { name: "Message" }).fill(text);
  await press(page, "Send");
  await rowOf(page, text).filter({ hasText: "certified" }).waitFor();
  for (const reader of readers) await rowOf(reader, text).waitFor();
}

async function download(page, name) {
  const [saved] = await Promise.all([page.waitForEvent("download"), press(page, name)]);
  const file = machine.file(saved.suggestedFilename());
  await saved.saveAs(file);
  return file;
}

test("three people have two deals, and Ben writes on his laptop and on his phone", async () => {
  laptop = await signIn("ben");
  phone = await signIn("ben");
  cem = await signIn("cem");
  ann = await signIn("ann");
  const all = [ann, laptop, phone, cem];

  await ann.getByLabel("Files").setInputFiles(CONTRACT);
  await say(ann, HARBOUR[0], all);
  await press(cem, "Take part");
  await press(laptop, "Share");
  await say(laptop, HARBOUR[1], all);
  await say(phone, HARBOUR[2], all);
  await say(ann, HARBOUR[3], all);
  for (const page of all) assert.deepEqual(await textsOn(page), HARBOUR);

  await press(cem, "Mill Lane");
  await say(cem, MILL, []);
  await press(ann, "Mill Lane (1)");
  await rowOf(ann, MILL).waitFor();
  for (const page of [ann, cem]) assert.deepEqual(await textsOn(page), [MILL]);
  for (const page of [ann, cem]) await press(page, "Harbour Street");
});

test("an outsider gets a green export of one deal, with both of Ben's questions and nothing of the other deal", async () => {
  const files = [await download(laptop, "Export"), await download(laptop, CONTRACT.name)];
  const report = await app.check(await app.newDevice(), files);
  const verdict = report.getByTestId("verdict");
  assert.equal(await verdict.getAttribute("data-verdict"), "verified", await verdict.innerText());
  const posts = await report.getByTestId("post").allInnerTexts();
  assert.deepEqual(
    posts.map((post) => HARBOUR.find((text) => post.includes(text))),
    HARBOUR,
  );
  assert.equal(await report.locator("[data-file=matches]").count(), 1);
  for (const secret of [MILL, "Mill Lane"]) assert.ok(!fs.readFileSync(files[0], "utf8").includes(secret), secret);
  await report.context().close();
});

test("Ann clears her browser, gets the history after one click of Cem, downloads the old file and replies", async () => {
  const profile = ann.context();
  await ann.close();
  await clearSiteData(profile, app.origin);
  ann = await signIn("ann", profile);

  const request = cem.getByRole("group", { name: "ann@example.org" });
  const number = await request.getByText(/^[\d ]{71}$/).innerText();
  await ann.getByText("Safety numbers").click();
  await ann.getByText(`cem@example.org: ${number}`).waitFor();
  assert.deepEqual(await textsOn(ann), []);

  await request.getByRole("button", { name: "Share" }).click();
  await rowOf(ann, HARBOUR[0]).waitFor();
  assert.deepEqual(await textsOn(ann), HARBOUR);
  assert.deepEqual(fs.readFileSync(await download(ann, CONTRACT.name)), CONTRACT.buffer);
  await say(ann, "When do we sign?", [laptop, phone, cem]);
  assert.deepEqual(await textsOn(cem), [...HARBOUR, "When do we sign?"]);
});
