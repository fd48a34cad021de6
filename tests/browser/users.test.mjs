// Tests a user's device in a browser: sharing it between tabs and workers, adding a second user to the same browser,
// and clearing site data.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { checkExport, fileWarnings } from "../../target/client-package/dist/verify.js";
import { DELAYED_LINK } from "../support/deployment.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

describe("an endpoint opened with a login instead of an agent name", () => {
  const suite = inBrowser({ ...DELAYED_LINK, shards: 1, variables: { ...WITH_USERS, ...OPERATOR } });
  const { tab, open, send, history } = tabHelpers(suite);

  async function logIn(context, user) {
    const page = await tab(context);
    assert.equal(await open(page, undefined, { url: "/", credential: await loginToken(user) }), undefined);
    return Object.assign(page, { address: await page.evaluate(() => window.endpoint.address) });
  }

  test("a user's tabs share one device, and clearing site data gives the user a new device", async () => {
    const context = await suite.browser.newContext();
    const first = await logIn(context, "dana");
    const second = await logIn(context, "dana");
    const erin = await logIn(context, "erin");
    assert.equal(second.address, first.address);
    await first.close();
    await send(second, erin.address, "from the same browser");
    assert.deepEqual(await history(second, erin.address), ["from the same browser"]);

    await Promise.all([second.close(), erin.close()]);
    const session = await context.newCDPSession(await tab(context));
    await session.send("Storage.clearDataForOrigin", { origin: suite.deployment.url, storageTypes: "all" });
    const cleared = await logIn(context, "dana");
    assert.notEqual(cleared.address, first.address);
    assert.deepEqual(await history(cleared, erin.address), []);
  });

  test("a browser stores its checkpoints, so an export after the author's retirement has no warning", async () => {
    const context = await suite.browser.newContext();
    const ida = await logIn(context, "ida");
    const jon = await logIn(context, "jon");
    await send(jon, ida.address, "I accept");
    await until("the post", async () => (await history(ida, jon.address)).length === 1);
    for (const page of [ida, jon]) await page.evaluate(() => window.endpoint.close());
    await operate(suite.deployment.url, "retire-device", jon.address);

    const later = await logIn(context, "ida");
    const key = await later.evaluate(() => window.endpoint.registryKey());
    const text = await later.evaluate(async (address) => (await window.endpoint.export(address)).text(), jon.address);
    const report = await checkExport(new Blob([text]), { key });
    assert.deepEqual([report.verdict, fileWarnings(report)], ["open-ended", []]);
    assert.match(report.advice[0], /^The device of user "jon" was retired on/);
  });

  test("after sign-out, opening a user's history requires `readOnly` and the user's address", async () => {
    const context = await suite.browser.newContext();
    const fay = await logIn(context, "fay");
    const gus = await logIn(context, "gus");
    await send(fay, gus.address, "before I left");
    await fay.close();
    const page = await tab(context);
    const failureOf = (options) => open(page, undefined, { url: "/", ...options });
    assert.equal(await failureOf({ user: "user:fay" }), "ConclaveError unauthenticated");
    assert.equal(await failureOf({ user: "user:hal", readOnly: true }), "ConclaveError not-found");
    assert.equal(await failureOf({ user: "user:fay", readOnly: true }), undefined);
    assert.deepEqual(await history(page, gus.address), ["before I left"]);
  });
});
