// Tests setup mistakes and edge cases that require a browser page: a relative URL, a server that does not serve the
// wasm module, and a login that fails in a worker.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";

describe("setup mistakes in a page", () => {
  const suite = inBrowser({ shards: 1 });
  const { tab, open } = tabHelpers(suite);

  /** Opens an agent with the options that `source` evaluates to, and returns the error. */
  const failureOf = (page, source) =>
    page.evaluate(`import("/client/index.js")
      .then(({ Endpoint }) => Endpoint.open({ url: location.origin, name: "mistaken", ...${source} }))
      .then(() => ({}), ({ code, message, retryable, cause }) => ({ code, message, retryable, cause: cause?.name }))`);

  test("the error for a missing wasm module names its URL and the `wasm` option, not the CSP", async () => {
    const page = await tab(await suite.browser.newContext());
    // Angular's server sends one of these responses for a missing file, depending on its configuration.
    for (const answer of [{ status: 404 }, { contentType: "text/html", body: "<!doctype html>" }]) {
      await page.route("**/*.wasm", (route) => route.fulfill(answer));
      const { code, message, retryable } = await failureOf(page, "{ worker: false }");
      assert.deepEqual([code, retryable], ["module-unavailable", false]);
      assert.ok(message.includes(`${suite.deployment.url}/client/conclave_web_client_bg.wasm`), message);
      assert.match(message, /^(?!.*policy).*the `wasm` option/);
    }
  });

  test("open() reports the error thrown by a `credential` function, and accepts a relative URL", async () => {
    const page = await tab(await suite.browser.newContext());
    const { code, message, cause } = await failureOf(page, `{ credential() { throw new RangeError("signed out"); } }`);
    assert.deepEqual([code, cause], ["credential-failed", "RangeError"]);
    assert.match(message, /signed out/);
    assert.equal(await open(page, "relative", { url: "/" }), undefined);
    assert.equal(await open(page, "relative", { url: "conclave.example" }), "ConclaveError invalid-options");
  });
});
