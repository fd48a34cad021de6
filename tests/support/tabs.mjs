// Helpers for tests that open the same agent in several tabs of one browser context.

/** @import { BrowserContext, Page } from "playwright-core" */
/** @import { Address, ConclaveError, EndpointOptions } from "/client/index.js" */
/** @import { Suite } from "./suite.mjs" */
import assert from "node:assert/strict";
import { collectErrors } from "./browser.mjs";
import { until } from "./until.mjs";

/**
 * Returns the helpers for multi-tab tests in a suite from `inBrowser`.
 * @param {Suite} suite
 */
export function tabHelpers(suite) {
  /**
   * Opens a tab in `context`, at a URL that runs no scripts.
   * @param {BrowserContext} context
   */
  const tab = async (context) => {
    const page = await context.newPage();
    const said = collectErrors(page, "tab");
    await page.goto(`${suite.deployment.url}/favicon.svg`);
    return Object.assign(page, { said });
  };

  /**
   * Opens the agent as `window.endpoint`. Returns the error's name and code if that fails.
   * @param {Page} page @param {string} name @param {Partial<EndpointOptions>} [options]
   */
  const open = (page, name, options = {}) =>
    page.evaluate(
      async ([agent, more]) => {
        const { Endpoint, ConclaveError } = await import("/client/index.js");
        try {
          window.endpoint = await Endpoint.open({ url: location.origin, name: agent, ...more });
          return undefined;
        } catch (error) {
          return error instanceof ConclaveError ? `${error.name} ${error.code}` : String(error);
        }
      },
      /** @type {const} */ ([name, options]),
    );

  /**
   * Opens the agent in `count` tabs of a new profile. The first one is the owning tab.
   * @param {number} count @param {string} name @param {Partial<EndpointOptions>} [options]
   */
  const tabs = async (count, name, options) => {
    const context = await suite.browser.newContext();
    const pages = [];
    for (let at = 0; at < count; at += 1) {
      pages.push(await tab(context));
      assert.equal(await open(pages[at], name, options), undefined);
    }
    return pages;
  };

  /**
   * Opens an agent in a separate profile. It acknowledges every delivery.
   * @param {string} name
   */
  const peer = async (name) => {
    const [page] = await tabs(1, name);
    await page.evaluate(() => {
      void (async () => {
        for await (const delivery of window.endpoint.messages()) await delivery.acknowledge();
      })();
    });
    return page;
  };

  /**
   * Collects the text of each delivered message in `window.texts`, and acknowledges every nth delivery, where n is
   * `every`.
   * @param {Page} page
   */
  const listen = (page, every = 1) =>
    page.evaluate((step) => {
      window.texts = [];
      void (async () => {
        for await (const { message, acknowledge } of window.endpoint.messages()) {
          window.texts.push(/** @type {{ text: string }} */ (message.content[0]).text);
          if (window.texts.length % step === 0) await acknowledge();
        }
      })().catch((error) => window.texts.push(String(error)));
    }, every);

  /** @param {Page} page */
  const texts = (page) => page.evaluate(() => window.texts);

  /**
   * Waits until the page has received exactly these texts.
   * @param {Page & { said: string[] }} page @param {string[]} expected
   */
  const holds = async (page, expected) => {
    /** @type {string[]} */
    let last = [];
    await until(`the tab to hold ${expected.length} texts`, async () => {
      last = await texts(page);
      return last.length >= expected.length;
    }).catch((error) => {
      throw new Error(`${error.message}: ${JSON.stringify(last)} ${page.said.join("\n")}`);
    });
    assert.deepEqual(await texts(page), expected);
  };

  /** @param {Page} page @param {Address} to @param {...string} bodies */
  const send = (page, to, ...bodies) =>
    page.evaluate(
      async ([address, all]) => {
        for (const text of all) await window.endpoint.send(address, text);
      },
      /** @type {const} */ ([to, bodies]),
    );

  /**
   * Returns the text of each post in the page's history with `address`.
   * @param {Page} page @param {Address} address
   */
  const history = (page, address) =>
    page.evaluate(
      async (at) =>
        (await window.endpoint.history(at)).entries.map(
          (entry) => /** @type {{ text: string }} */ (entry.content[0]).text,
        ),
      address,
    );

  /**
   * Starts sending `bodies` without waiting for the results. Call `outcomes` to collect them.
   * @param {Page} page @param {Address} to @param {string[]} bodies
   */
  const beginSends = (page, to, bodies) =>
    page.evaluate(
      ([address, all]) => {
        /** @param {ConclaveError} error */
        const failed = ({ name, code }) => `${name} ${code}`;
        window.outcomes = Promise.all(
          all.map((text) => window.endpoint.send(address, text).then(({ postId }) => postId, failed)),
        );
      },
      /** @type {const} */ ([to, bodies]),
    );

  /** @param {Page} page */
  const outcomes = (page) => page.evaluate(() => window.outcomes);

  /**
   * Waits until every post sent by `beginSends` is in the page's history. Fails if any of the sends failed.
   * @param {Page} page @param {Address} address
   */
  const allCertified = async (page, address) => {
    const ids = await outcomes(page);
    for (const id of ids) assert.match(id, /^pst_/);
    await until("every post to be certified", async () => {
      const held = await page.evaluate(
        async (at) => (await window.endpoint.history(at)).entries.map(({ postId }) => postId),
        address,
      );
      return ids.every((id) => held.includes(id));
    });
  };

  /**
   * Crashes a page's process.
   * @param {Page} page
   */
  const crash = async (page) => {
    const session = await page.context().newCDPSession(page);
    const crashed = page.waitForEvent("crash");
    session.send("Page.crash").catch(() => undefined);
    await crashed;
  };

  return { tab, open, tabs, peer, listen, holds, send, history, beginSends, outcomes, allCertified, crash };
}
