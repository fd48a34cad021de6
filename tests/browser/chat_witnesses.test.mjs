// Tests the chat's `isExpected` and `witnesses` props, with deals between two users and two witnesses.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { assertAccessible } from "../support/accessibility.mjs";
import { press, send, waitForCertified } from "../support/chat_page.mjs";
import { CALLS_OVER_HTTP } from "../support/deployment.mjs";
import { makeProject } from "../support/project.mjs";
import { serveReactApp } from "../support/react_app.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

/** Returns the source of the test app. `draw` sets the chat's props, and `wasAsked` records any invitation banner. */
const appOf = (url) => `
  import { Chat, ConclaveProvider, useConnection, useEndpoint } from "@conclave/client/react";
  import { flushSync } from "react-dom";
  import { createRoot } from "react-dom/client";
  const options = JSON.parse(new URLSearchParams(location.search).get("options"));
  const app = createRoot(document.querySelector("main"));
  function Probe() {
    Object.assign(window, { connection: useConnection(), endpoint: useEndpoint() });
  }
  window.draw = (props) => flushSync(() => app.render(
    <ConclaveProvider url="${url}" worker={false} {...options}><Probe /><Chat {...props} /></ConclaveProvider>
  ));
  window.wasAsked = false;
  new MutationObserver(() => (wasAsked ||= document.querySelector("[data-kind=invitation]") !== null))
    .observe(document.body, { childList: true, subtree: true });
  draw();`;

describe("a chat for a deal that the app has created", () => {
  const suite = inBrowser({
    shards: 1,
    variables: { ...WITH_USERS, ...CALLS_OVER_HTTP, CONCLAVE_ALLOWED_ORIGINS: "*" },
  });
  const project = makeProject();
  let site;
  let deals = 0;

  before(async () => {
    const html = '<html lang="en"><title>Deal</title><main></main>';
    site = await serveReactApp(project, { html, jsx: appOf(suite.deployment.url) });
  });
  after(async () => {
    await site?.stop();
    project.remove();
  });

  /** Opens Ann's page with these endpoint `options`, and the endpoints of Hanna and two witnesses. All are new. */
  async function openDeal(t, options = {}) {
    const id = ++deals;
    async function open(login) {
      const endpoint = await Endpoint.open({ url: suite.deployment.url, store: ":memory:", ...login });
      t.after(() => endpoint.close());
      return endpoint;
    }
    const [hanna, ...witnesses] = await Promise.all([
      loginToken(`hanna${id}`).then((credential) => open({ credential })),
      ...["a", "b"].map((letter) => open({ name: `notary-${id}${letter}`, credential: PROGRAM_KEY })),
    ]);
    const page = await (await suite.browser.newContext({ viewport: { width: 420, height: 620 } })).newPage();
    page.setDefaultTimeout(DEFAULT_DEADLINE_MS);
    const query = new URLSearchParams({
      options: JSON.stringify({ credential: await loginToken(`ann${id}`), ...options }),
    });
    await page.goto(`${site.url}/index.html?${query}`);
    await page.waitForFunction(() => window.connection?.status === "online");
    const ann = await page.evaluate(() => window.endpoint.name);
    const address = `group:${[ann, hanna.name, ...witnesses.map(({ name }) => name)].sort()}`;
    const props = { address, isExpected: true, witnesses: witnesses.map((witness) => witness.address) };
    const draw = (more) => page.evaluate((all) => window.draw(all), { ...props, ...more });
    return { page, ann, hanna, witnesses, address, draw };
  }

  const notice = (page, kind) => page.locator(`.conclave-notice[data-kind=${kind}]`);
  const invitations = (page) =>
    page.evaluate(async () => (await window.endpoint.invitations()).map(({ address }) => address));
  const waitForInvitations = (page, ...addresses) =>
    until(`invitations to [${addresses}]`, async () => String(await invitations(page)) === String(addresses));
  /** Starts a conversation without waiting for a certificate, which Ann may never sign. */
  const invite = (from, address) => void from.send(address, "I offer 5").catch(() => undefined);

  for (const accept of ["all", "none"])
    test(`with \`accept: ${accept}\`, only the expected invitation is accepted, and no prompt flashes`, async (t) => {
      const { page, ann, hanna, witnesses, address, draw } = await openDeal(t, { accept });
      await draw();
      await page.getByRole("textbox").fill("Hello");
      const other = `group:${[ann, hanna.name, witnesses[0].name].sort()}`;
      invite(hanna, other);
      await waitForInvitations(page, other);
      await hanna.send(address, "I offer 6");
      await waitForCertified(page, "I offer 6");
      await waitForInvitations(page, other);
      assert.equal(await page.evaluate(() => window.wasAsked), false);
      assert.equal(await page.getByRole("textbox").inputValue(), "Hello");
    });

  test("a block that is made while the chat checks the members is not overridden", async (t) => {
    const { page, hanna, address, draw } = await openDeal(t);
    await hanna.send(address, "I offer 5");
    await draw({ isExpected: false });
    await notice(page, "invitation").waitFor();
    const blocked = Promise.withResolvers();
    await page.route(/registry/i, (route) => blocked.promise.then(() => route.continue()), { times: 1 });
    await Promise.all([page.waitForRequest(/registry/i), draw()]);
    await page.evaluate((agent) => window.endpoint.block(agent), hanna.address);
    blocked.resolve();
    await notice(page, "groupBlocked").waitFor();
    // Give the chat a round trip in which to decide. Unblocking then reveals whether the group is still an invitation.
    await page.evaluate(() => window.endpoint.isRegistered("agent:nobody"));
    await draw({ isExpected: false });
    await page.evaluate((agent) => window.endpoint.unblock(agent), hanna.address);
    await waitForInvitations(page, address);
  });

  test("the user is asked about a device that was retired after this device last looked it up", async (t) => {
    const { page, hanna, address, draw } = await openDeal(t);
    await hanna.send(address, "I offer 5");
    await draw({ isExpected: false });
    await page.getByRole("heading", { name: /hanna/ }).waitFor();
    await retireDevice(hanna);
    await draw();
    await notice(page, "invitation").waitFor();
    assert.deepEqual(await invitations(page), [address]);
  });

  test("a failure to accept is shown, and Accept tries again", async (t) => {
    const { page, hanna, address, draw } = await openDeal(t);
    await hanna.send(address, "I offer 5");
    await draw({ isExpected: false });
    await notice(page, "invitation").waitFor();
    await page.route(/registry/i, (route) => route.abort());
    await draw();
    await notice(page, "error").getByText("The server cannot be reached").waitFor();
    await page.unrouteAll();
    await press(page, "Accept");
    await waitForInvitations(page);
    await notice(page, "error").waitFor({ state: "detached" });
  });

  test("witnesses are named only in the disclosure, and on a post that one of them writes", async (t) => {
    const { page, hanna, witnesses, address, draw } = await openDeal(t);
    const [first, second] = witnesses;
    const chat = page.locator(".conclave-chat");
    await draw({ witnesses: [first.address, second.address, hanna.address, "agent:outsider"] });
    await hanna.send(address, "I offer 5");
    await send(page, "Make it 6");
    await waitForCertified(page, "Make it 6");
    assert.equal(await page.getByRole("heading").textContent(), hanna.user.slice("user:".length));
    assert.equal(await page.locator(".conclave-bar .conclave-avatar").count(), 1);
    assert.doesNotMatch(await chat.ariaSnapshot(), /notary/);

    await page.getByText("Who else can read this?").click();
    await page.getByText(`witnessed by ${first.name} and ${second.name}.`).waitFor();
    await assertAccessible(page);

    await first.send(address, "Payment received");
    await page.locator(".conclave-post", { hasText: "Payment received" }).getByText(first.name).waitFor();
  });

  test("a wait names the person, or refers to the witnesses if only they are missing", async (t) => {
    async function assertWait(pickAbsent, expected) {
      const deal = await openDeal(t);
      const { page, hanna, address, draw } = deal;
      await hanna.send(address, "I offer 5");
      await draw();
      await waitForCertified(page, "I offer 5");
      await Promise.all(pickAbsent(deal).map((member) => member.close()));
      await send(page, "Make it 6");
      await notice(page, "waitingForMembers").getByText(expected).waitFor();
      assert.doesNotMatch(await page.locator(".conclave-chat").ariaSnapshot(), /notary/);
    }
    await Promise.all([
      assertWait(({ hanna, witnesses }) => [hanna, witnesses[0]], /^Waiting for hanna\d+ \(since/),
      assertWait(({ witnesses }) => witnesses, /^Waiting for the witnesses \(since/),
    ]);
  });
});
