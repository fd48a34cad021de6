// Drives a browser tab that loads one of the pages of `site.mjs`.

/** @import { Page } from "playwright-core" */
import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_DEADLINE_MS } from "../until.mjs";

export class Tab {
  #site;
  #url;
  #timeoutMs;

  /**
   * `site` is the URL of the pages, and `url` that of the deployment. `timeoutMs` limits each load and call.
   * @param {Page} page @param {{ site: string, url: string, timeoutMs?: number }} options
   */
  constructor(page, { site, url, timeoutMs = 4 * DEFAULT_DEADLINE_MS }) {
    this.page = page;
    this.#site = site;
    this.#url = url;
    this.#timeoutMs = timeoutMs;
    page.on("pageerror", (error) => console.error(`uncaught in the page: ${error.stack}`));
  }

  /**
   * Loads a page from the folder of `build`, or from the site's root. `name` is the agent's name, and `options` has
   * further options for `Endpoint.open`. The remaining parameters are documented in the page's script.
   * @param {{ page: string, build?: { name: string }, name?: string, options?: object, [other: string]: unknown }} app
   */
  async load({ page, build, name, options, ...rest }) {
    const app = JSON.stringify({ options: { url: this.#url, name, storageName: name, ...options }, ...rest });
    const folder = build ? `${this.#site}/${build.name}` : this.#site;
    await this.page.goto(`${folder}/${page}.html?${new URLSearchParams({ app })}`, { timeout: this.#timeoutMs });
  }

  /**
   * Calls the function `name` of the page's `window.app`.
   * @param {string} name @param {unknown} [argument]
   */
  call(name, argument) {
    const late = sleep(this.#timeoutMs, undefined, { ref: false }).then(() => {
      throw new Error(`the page has not answered \`${name}\``);
    });
    const answer = this.page.evaluate(
      ([own, value]) => Reflect.get(window, "app")[own](value),
      /** @type {const} */ ([name, argument]),
    );
    return Promise.race([late, answer]);
  }

  /** Returns and clears the browser API calls that the page and its worker have recorded. */
  async takeCalls() {
    const workers = this.page.workers();
    if (workers.length === 0) throw new Error("the page has no worker whose calls could be counted");
    const take = () => self.takeCalls();
    return (await Promise.all([this.page.evaluate(take), ...workers.map((worker) => worker.evaluate(take))])).flat();
  }

  async [Symbol.asyncDispose]() {
    await this.call("close");
    await this.page.close();
  }
}
