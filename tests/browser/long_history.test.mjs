// Tests opening a store whose records are read in more than one batch.

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { writeLongHistory } from "../support/long_history.mjs";
import { storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";

/** The length of the history, chosen so that reading it from the store takes more than one batch. */
const POSTS = 700;

describe("a long history", () => {
  const suite = inBrowser();
  let page;

  before(async () => {
    page = await (await suite.browser.newContext()).newPage();
    await page.goto(`${suite.deployment.url}/favicon.svg`);
    await writeLongHistory(page, "reader", POSTS);
    await page.evaluate(storesInPage);
  });

  /**
   * Opens and closes the endpoint. Returns the number of posts and whether opening fell back to verifying every
   * signature, or the error if opening failed.
   */
  const open = (options) =>
    page.evaluate(async (more) => {
      const { Endpoint } = await import("/client/index.js");
      let fellBack = false;
      const info = (line) => (fellBack ||= line.includes("verifying every stored signature"));
      const logger = { debug() {}, info, warn() {}, error() {} };
      try {
        const own = { url: location.origin, name: "reader", storageName: "reader", logger };
        const endpoint = await Endpoint.open({ ...own, ...more });
        const [{ posts }] = await endpoint.conversations();
        await endpoint.close();
        return { posts, fellBack };
      } catch ({ code, message }) {
        return { code, message };
      }
    }, options);

  /** Returns the stored MAC, and replaces it with `mac` if one is given. */
  const swapMac = (mac) =>
    page.evaluate(async (replacement) => {
      const answer = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const database = await window.stores.open("reader");
      const states = database.transaction("conversation_state", "readwrite").objectStore("conversation_state");
      const state = JSON.parse(new TextDecoder().decode((await answer(states.getAll()))[0]));
      const changed = new TextEncoder().encode(JSON.stringify({ ...state, mac: replacement }));
      if (replacement) await answer(states.put(changed, [state.conversation_id]));
      database.close();
      return state.mac;
    }, mac);

  // CONV-G09
  test("open() extends the MAC over the records it has verified, and later opens accept that MAC", async () => {
    for (const options of [{}, {}, { worker: false }, { verifyAll: true }]) {
      assert.deepEqual(await open(options), { posts: POSTS, fellBack: false });
      assert.equal((await swapMac()).records, POSTS - 4);
    }
  });

  test("an invalid MAC triggers a full verification, which is logged and repairs the MAC", async () => {
    const mac = await swapMac({ records: 100, tag: `tag_${"A".repeat(43)}` });
    assert.deepEqual(await open({}), { posts: POSTS, fellBack: true });
    assert.deepEqual(await swapMac(), mac);
  });

  test("open() ignores the stored MAC when `verifyAll` is set", async () => {
    await swapMac({ records: 100, tag: `tag_${"A".repeat(43)}` });
    assert.deepEqual(await open({ verifyAll: true }), { posts: POSTS, fellBack: false });
  });

  // CONV-G11
  test("one invalid signature makes open() fail with `corrupt`, and the error names the row", async () => {
    const key = await page.evaluate((ordinal) => window.stores.spoilVote("reader", ordinal), POSTS - 100);
    for (const options of [{}, { worker: false }]) {
      const { code, message } = await open(options);
      assert.equal(code, "corrupt");
      assert.ok(message.includes(`${key} of certified_records is corrupt: the signature does not verify`), message);
    }
  });
});
