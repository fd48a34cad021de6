// Tests choosing a conversation and replacing a retired device, in the starter's components and in the sample of
// `docs/vite.md`. There is no added latency, because the tests stall the network themselves.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { press, send, waitForCertified, waitForPaint } from "../support/chat_page.mjs";
import { CALLS_OVER_HTTP } from "../support/deployment.mjs";
import { makeProject, root } from "../support/project.mjs";
import { serveReactApp } from "../support/react_app.mjs";
import { findSample } from "../support/samples.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

const [BEN, CEM] = ["ben", "cem"].map((name) => `${name}@example.org`);

/** Returns a page with the starter's form, and either the guide's sample or the starter's chat. */
const appOf = (url) => `
  import { addressWith, retireDevice } from "@conclave/client/app";
  import { ConclaveProvider, useConnection, useEndpoint } from "@conclave/client/react";
  import { createRoot } from "react-dom/client";
  import { Messages } from "./Messages.tsx";
  import { Conversation } from "./starter/src/Conversation.tsx";
  import { NewConversation } from "./starter/src/NewConversation.tsx";
  import { Page } from "./starter/src/Page.tsx";
  const query = new URLSearchParams(location.search);
  const seller = query.get("seller");
  const stalling = async (...request) => (await window.stall?.promise, fetch(...request));
  function Probe() {
    Object.assign(window, { addressWith, retireDevice, connection: useConnection(), endpoint: useEndpoint() });
  }
  createRoot(document.querySelector("main")).render(
    <ConclaveProvider url="${url}" credential={query.get("token")} {...(seller && { fetch: stalling })}>
      <Probe />
      <Page name=""><NewConversation />{seller ? <Messages seller={seller} /> : <Conversation />}</Page>
    </ConclaveProvider>
  );`;

describe("choosing a conversation or a new device", () => {
  const suite = inBrowser({
    shards: 1,
    variables: { ...WITH_USERS, ...CALLS_OVER_HTTP, CONCLAVE_ALLOWED_ORIGINS: "*" },
  });
  const project = makeProject();
  let site, ben, cem, ann, withBen;

  async function visit(context, user, query = {}) {
    const page = await context.newPage();
    await page.goto(`${site.url}/index.html?${new URLSearchParams({ token: await loginToken(user), ...query })}`);
    await page.waitForFunction(() => window.connection?.status === "online");
    return page;
  }

  const field = (page) => page.getByRole("textbox", { name: "Message" });
  const selected = (page) => new URLSearchParams(new URL(page.url()).hash.slice(1)).get("conversation");
  const stall = () => ann.evaluate(() => void (window.stall = Promise.withResolvers()));
  /** Ends the stall, and waits for a lookup that started after the stalled ones. */
  async function resume() {
    await ann.evaluate((user) => (window.stall.resolve(), window.addressWith(window.endpoint, [user])), cem.user);
    await waitForPaint(ann);
  }
  const openBen = () => ann.locator(".conclave-summary", { hasText: "Hello Ben" }).click();
  async function startChat(page, people) {
    await page.getByPlaceholder("email").fill(people);
    await press(page, "Start chat");
  }

  before(async () => {
    const { url } = suite.deployment;
    fs.cpSync(path.join(root, "apps/cli/init/templates/chat"), path.join(project.path, "starter"), { recursive: true });
    const sample = findSample("docs/vite.md", "function Messages");
    project.write("Messages.tsx", sample.replace(/import serviceWorker.*/, 'const serviceWorker = "";'));
    site = await serveReactApp(project, { html: "<main></main>", jsx: appOf(url) });
    const open = async (user) => Endpoint.open({ url, credential: await loginToken(user), store: ":memory:" });
    [ben, cem] = await Promise.all([BEN, CEM].map(open));
    ann = await visit(await suite.browser.newContext(), "ann@example.org", { seller: CEM });
    await startChat(ann, BEN);
    await send(ann, "Hello Ben");
    await waitForCertified(ann, "Hello Ben");
    withBen = selected(ann);
  });
  after(async () => {
    await Promise.allSettled([ben?.close(), cem?.close(), site?.stop()]);
    project.remove();
  });

  test("the previous conversation closes while the next is looked up, and Back returns to it", async (t) => {
    await stall();
    t.after(resume);
    await press(ann, `Write to ${CEM}`);
    assert.equal(await field(ann).count(), 0);
    await resume();
    await field(ann).waitFor();
    assert.ok(selected(ann).includes(cem.name));
    await ann.goBack();
    await waitForCertified(ann, "Hello Ben");
  });

  for (const [choice, choose] of Object.entries({
    "the list": openBen,
    "the Back button": () => ann.goBack(),
    "a notification's link": () =>
      ann.evaluate((address) => location.assign(`#conversation=${encodeURIComponent(address)}`), withBen),
  }))
    test(`a late lookup does not replace a conversation that was chosen with ${choice}`, async () => {
      await openBen();
      await stall();
      await press(ann, `Write to ${CEM}`);
      await choose();
      await resume();
      await field(ann).waitFor();
      assert.equal(selected(ann), withBen);
    });

  test("the starter's assistant does not replace another component's later choice, even by failing", async () => {
    for (const [choose, response] of [
      [openBen, { json: cem.address }],
      [() => startChat(ann, BEN), { json: cem.address }],
      [openBen, { status: 503 }],
    ]) {
      const request = Promise.withResolvers();
      await ann.route("**/api/assistant", request.resolve, { times: 1 });
      await press(ann, "Chat with the assistant");
      assert.equal(await field(ann).count(), 0, "the conversation closes although the starter uses a transition");
      await choose();
      await field(ann).waitFor();
      const route = await request.promise;
      await Promise.all([ann.waitForResponse("**/api/assistant"), route.fulfill(response)]);
      await resume();
      assert.deepEqual([selected(ann), await ann.getByRole("alert").count()], [withBen, 0]);
    }
  });

  test("the starter names everyone who cannot be reached, and leaves no conversation open", async () => {
    await startChat(ann, `x@example.org, ${BEN}, y@example.org`);
    await ann.getByRole("alert").getByText("x@example.org, y@example.org have no usable device").waitFor();
    assert.equal(await field(ann).count(), 0);
  });

  test("the starter starts a group", async () => {
    await startChat(ann, `${BEN}; Ann@example.org ${CEM}, ${BEN}`);
    await send(ann, "Hello both");
    await waitForCertified(ann, "Hello both");
    for (const member of [ben, cem]) assert.equal((await member.history(selected(ann))).entries.length, 1);
  });

  test("starting again on a retired device moves both tabs to one new device, or shows why it failed", async () => {
    const context = await suite.browser.newContext();
    const tabs = [await visit(context, "dana@example.org"), await visit(context, "dana@example.org")];
    const [owner, other] = tabs;
    await startChat(owner, BEN);
    await field(owner).waitFor();
    const deviceOf = (tab) => tab.evaluate(() => window.connection.status === "online" && window.connection.address);
    const retired = await deviceOf(owner);
    await owner.evaluate(() => window.retireDevice(window.endpoint));
    other.on("dialog", (dialog) => dialog.accept());

    await other.evaluate(() => {
      indexedDB.deleteDatabase = () => {
        delete indexedDB.deleteDatabase;
        throw new DOMException("the disk failed", "UnknownError");
      };
    });
    await press(other, "Delete its history and start again");
    await other.getByRole("alert").getByText("The history could not be deleted").waitFor();
    for (const tab of tabs) await tab.getByRole("button", { name: "Delete its history" }).waitFor();

    await press(other, "Delete its history and start again");
    // The failed deletion has reopened the retired device, which does not count even if a tab still reports it.
    const newDeviceOf = (tab) => deviceOf(tab).then((device) => device !== retired && device);
    const [first, second] = await Promise.all(tabs.map((tab) => until("a new device", () => newDeviceOf(tab))));
    assert.equal(second, first);
    assert.deepEqual([selected(owner), await other.getByRole("alert").count()], [null, 0]);
  });
});
