// Drives the chat starter's login and verify pages as a user would, finding elements by role and label. The helpers for
// the chat itself are in chat_page.mjs.

/** @import { Browser, BrowserContext, BrowserContextOptions, Page } from "playwright-core" */
import assert from "node:assert/strict";
import { collectErrors } from "./browser.mjs";
import { frame, parse, request } from "./raw_http.mjs";
import { DEFAULT_DEADLINE_MS } from "./until.mjs";

export const USER = "dana@example.org";

/** @param {Page} page @param {RegExp} name */
const control = (page, name) => page.getByRole("button", { name }).or(page.getByRole("link", { name })).first();

export class StarterApp {
  #browser;
  /** The errors collected from each page of the app. @type {string[][]} */
  #pageErrors = [];
  /** The `Cookie` header from the most recent sign-in. */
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
   * Creates a browser profile with its own storage.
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
   * Signs in from a new tab, and waits until the browser is online as one of the user's devices.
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
   * Fetches the Registry's public key, which an operator would publish. The key comes from the backend rather than from
   * the export being verified.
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
   * Drops `files` on the verify page while offline, then enters the server's key for comparison. Resolves to the page
   * once it shows a verdict.
   * @param {BrowserContext} outsider @param {string[]} files
   */
  async check(outsider, files) {
    const page = await this.open(outsider, `${this.backend}/verify/`);
    await page.locator("button:enabled", { hasText: "Choose" }).first().waitFor();
    await outsider.setOffline(true);
    // Use a native browser drag rather than a synthetic DOM event.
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
