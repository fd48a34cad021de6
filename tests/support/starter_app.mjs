// Uses the chat starter as people do, by roles and labels: its login and its verify page. chat_page.mjs has the chat
// itself.

/** @import { Browser, BrowserContext, BrowserContextOptions, Page } from "playwright-core" */
import assert from "node:assert/strict";
import { collectErrors } from "./browser.mjs";
import { frame, parse, request } from "./raw_http.mjs";
import { DEFAULT_DEADLINE_MS } from "./until.mjs";

export const USER = "dana@example.org";

/** @param {Page} page @param {RegExp} name */
const control = (page, name) => page.getByRole("button", { name }).or(page.getByRole("link", { name })).first();

/** A running starter app, and what a person can do on its page. */
export class StarterApp {
  #browser;
  /** The errors of all its pages. @type {string[][]} */
  #pageErrors = [];
  /** Of the last sign-in. */
  #cookie = "";

  /** @param {Browser} browser @param {string} origin */
  constructor(browser, origin, prefix = "/conclave") {
    this.#browser = browser;
    this.origin = origin;
    this.backend = origin + prefix;
  }

  get errors() {
    return this.#pageErrors.flat();
  }

  /**
   * A browser profile with storage of its own.
   * @param {BrowserContextOptions} [options]
   */
  async newDevice(options) {
    const device = await this.#browser.newContext({ baseURL: this.origin, ...options });
    device.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    device.on("page", (page) => this.#pageErrors.push(collectErrors(page, "the app")));
    return device;
  }

  /** @param {BrowserContext} device */
  async open(device, address = "/") {
    const page = await device.newPage();
    await page.goto(address);
    return page;
  }

  /**
   * Signs in on a new tab. Resolves when the browser is a device of the user.
   * @param {BrowserContext} device
   */
  async signIn(device, user = USER) {
    const page = await this.submitLogin(device, user);
    await this.isReady(page);
    this.#cookie = (await device.cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");
    return page;
  }

  /**
   * Like `signIn`, but does not wait for the backend.
   * @param {BrowserContext} device
   */
  async submitLogin(device, user = USER) {
    const page = await this.open(device);
    await page.getByLabel(/e-?mail/i).fill(user);
    await control(page, /sign in|log in/i).click();
    return page;
  }

  /** @param {Page} page */
  isReady(page) {
    return page.getByRole("status").filter({ hasText: "online" }).waitFor();
  }

  /**
   * What the operator would publish: the Registry's key. It comes from the backend, not from the export.
   * @returns {Promise<string>}
   */
  async serverKey() {
    const { body, headers } = await request(
      this.origin,
      `${this.backend}/conclave.registry.v1.RegistryService/GetSigner`,
      {
        headers: { "content-type": "application/grpc-web+proto", cookie: this.#cookie },
        body: frame(new Uint8Array()),
      },
    );
    return (
      /\{"crv".*?\}/.exec(parse(body).messages[0]?.toString() ?? "")?.[0] ??
      assert.fail(`no key: ${headers["grpc-message"]}`)
    );
  }

  /**
   * Drops files on the verify page, offline, and compares the server's key. Resolves when the page has a verdict.
   * @param {BrowserContext} outsider @param {string[]} files
   */
  async check(outsider, files) {
    const page = await this.open(outsider, `${this.backend}/verify/`);
    await page.locator("button:enabled", { hasText: "Choose" }).first().waitFor();
    await outsider.setOffline(true);
    // The browser's own drag, not an event that a script dispatches.
    const session = await outsider.newCDPSession(page);
    for (const type of /** @type {const} */ (["dragEnter", "dragOver", "drop"])) {
      await session.send("Input.dispatchDragEvent", {
        type,
        x: 200,
        y: 200,
        data: { items: [], files, dragOperationsMask: 1 },
      });
    }
    await page.locator("[data-verdict=key-unchecked]").waitFor();
    await page.getByTestId("key").fill(await this.serverKey());
    await control(page, /^Compare$/).click();
    await page.locator("[data-verdict]:not([data-verdict=key-unchecked])").waitFor();
    await outsider.setOffline(false);
    return page;
  }
}
