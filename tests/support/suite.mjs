// Shared setup and teardown for browser suites.

import { after, afterEach, before, beforeEach } from "node:test";
import { launch } from "./browser.mjs";
import { Deployment } from "./deployment.mjs";

/** @typedef {{ deployment: Deployment, browser: import("playwright-core").Browser }} Suite */

/**
 * Starts a deployment with `options` and a browser before the calling suite, and stops both after it. They are exposed
 * on the returned object. If a test replaces its `deployment`, the replacement is the one that is stopped.
 *
 * Browser profiles that a test opens are closed when it ends, so that their endpoints do not keep running during later
 * tests. To share a profile between tests, open it in `before`.
 *
 * @param {Parameters<typeof Deployment.start>[0]} [options]
 */
export function inBrowser(options) {
  const suite = /** @type {Suite} */ ({});
  /** @type {import("playwright-core").BrowserContext[]} */
  let shared = [];
  before(async () => {
    suite.deployment = await Deployment.start(options);
    suite.browser = await launch();
  });
  beforeEach(() => {
    shared = suite.browser.contexts();
  });
  afterEach(async () => {
    const ofTest = suite.browser.contexts().filter((context) => !shared.includes(context));
    await Promise.all(ofTest.map((context) => context.close()));
  });
  after(async () => {
    await suite.browser?.close();
    await suite.deployment?.stop();
  });
  return suite;
}
