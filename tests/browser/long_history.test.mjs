// Tests opening a store that is long enough to be verified in several workers.

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { writeLongHistory } from "../support/long_history.mjs";
import { storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";

/** More than one page of the store. */
const POSTS = 700;

/** Runs in the endpoint's worker. Claims three cores, and tells the page of each verdict of another worker. */
function watchCheckers(afterVerdict) {
  Object.defineProperty(navigator, "hardwareConcurrency", { value: 3 });
  const channel = new BroadcastChannel("verdicts");
  self.Worker = class extends Worker {
    constructor(...parameters) {
      super(...parameters);
      let answers = 0;
      this.addEventListener("message", ({ data }) => {
        // The first answer only says that the worker is ready.
        if (answers++ === 0 || data !== true) return;
        channel.postMessage(data);
        if (afterVerdict === "fail") this.dispatchEvent(new Event("error"));
      });
    }
  };
}

describe("a long history", () => {
  const suite = inBrowser();
  let page;

  before(async () => {
    page = await (await suite.browser.newContext()).newPage();
    await page.goto(`${suite.deployment.url}/favicon.svg`);
    await writeLongHistory(page, "reader", POSTS);
  });

  async function open(options, afterVerdict) {
    const body = `import "./worker.js"; (${watchCheckers})(${JSON.stringify(afterVerdict)});`;
    await page
      .context()
      .route("**/conclave_worker.js", (route) => route.fulfill({ contentType: "text/javascript", body }), { times: 1 });
    return page.evaluate(async (more) => {
      const { Endpoint } = await import("/client/index.js");
      const channel = new BroadcastChannel("verdicts");
      let isShared = false;
      channel.onmessage = () => (isShared = true);
      try {
        const endpoint = await Endpoint.open({ url: location.origin, name: "reader", storageName: "reader", ...more });
        const [{ posts }] = await endpoint.conversations();
        await endpoint.close();
        return { posts, isShared };
      } catch ({ code, message }) {
        return { code, message };
      }
    }, options);
  }

  // CONV-G09
  test("other workers verify its records", async () => {
    assert.deepEqual(await open({}), { posts: POSTS, isShared: true });
  });

  test("it opens although those workers fail", async () => {
    assert.deepEqual(await open({}, "fail"), { posts: POSTS, isShared: true });
  });

  test("with `worker: false` no worker is started", async () => {
    assert.deepEqual(await open({ worker: false }), { posts: POSTS, isShared: false });
  });

  // CONV-G11
  test("one wrong signature refuses the store, and its row is named", async () => {
    await page.evaluate(storesInPage);
    const key = await page.evaluate((ordinal) => window.stores.spoilVote("reader", ordinal), POSTS - 100);
    for (const options of [{}, { worker: false }]) {
      const { code, message } = await open(options);
      assert.equal(code, "corrupt");
      assert.ok(message.includes(`${key} of certified_records is corrupt: the signature does not verify`), message);
    }
  });
});
