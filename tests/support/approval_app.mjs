// Uses the starter for approvals as people do, by roles and labels. Its login and its verify page are also those of the chat.
// Start at `approveAfterLosingData`.

/** @import { Browser, BrowserContext, BrowserContextOptions, Page } from "playwright-core" */
import assert from "node:assert/strict";
import path from "node:path";
import { watch } from "./browser.mjs";
import { frame, parse, request } from "./raw.mjs";
import { SOON_MS } from "./until.mjs";

export const USER = "dana@example.org";

/** @param {Page} page @param {RegExp} name */
const control = (page, name) => page.getByRole("button", { name }).or(page.getByRole("link", { name })).first();

/** A running starter app, and what a person can do on its page. */
export class ApprovalApp {
  #browser;
  /** The errors of all its pages. @type {string[][]} */
  #said = [];
  /** Of the last sign-in. */
  #cookie = "";

  /** @param {Browser} browser @param {string} origin */
  constructor(browser, origin, prefix = "/conclave") {
    this.#browser = browser;
    this.origin = origin;
    this.backend = origin + prefix;
  }

  get errors() {
    return this.#said.flat();
  }

  /**
   * A browser profile with storage of its own.
   * @param {BrowserContextOptions} [options]
   */
  async newDevice(options) {
    const device = await this.#browser.newContext({ baseURL: this.origin, ...options });
    device.setDefaultTimeout(2 * SOON_MS);
    device.on("page", (page) => this.#said.push(watch(page, "the app")));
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
   * Makes the agent ask the user who is signed in on `device`, without opening a tab.
   * @param {BrowserContext} device
   */
  async ask(device) {
    const response = await device.request.post("/api/orders");
    assert.ok(response.ok(), await response.text());
  }

  /** @param {Page} page */
  approve(page) {
    return control(page, /^approve$/i).click();
  }

  /** @param {Page} page */
  showsApproved(page) {
    return page
      .getByRole("status")
      .filter({ hasText: /^approved/i })
      .first()
      .waitFor();
  }

  /**
   * Saves the PDF and the receipt into `folder`, and returns their paths.
   * @param {Page} page @param {string} folder
   */
  async saveEvidence(page, folder) {
    const files = [];
    for (const name of [/(save|download).* receipt|^receipt/i, /\.pdf/i]) {
      // The app folds the details of a request that has ended.
      for (const folded of await page.locator("article").first().locator("details:not([open]) > summary").all())
        await folded.click();
      const [download] = await Promise.all([page.waitForEvent("download"), control(page, name).click()]);
      files.push(path.join(folder, download.suggestedFilename()));
      await download.saveAs(files[files.length - 1]);
    }
    return files;
  }

  /**
   * What the operator would publish: the Registry's key. It comes from the backend, not from the receipt.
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
    await page.locator("[data-verdict=intact]").waitFor();
    await page.getByTestId("key").fill(await this.serverKey());
    await control(page, /^Compare$/).click();
    await page.locator("[data-verdict]:not([data-verdict=intact])").waitFor();
    await outsider.setOffline(false);
    return page;
  }
}

/**
 * What "Clear site data" does in the browser's settings.
 * @param {BrowserContext} device @param {string} origin
 */
async function clearSiteData(device, origin) {
  const blank = await device.newPage();
  await (await device.newCDPSession(blank)).send("Storage.clearDataForOrigin", { origin, storageTypes: "all" });
  await blank.close();
  assert.deepEqual(await device.cookies(), []);
}

/**
 * The agent asks while no tab is open. The person clears the site's data, signs in again and approves. A second device shows
 * the outcome, and an outsider checks the receipt and the PDF. Returns the three pages, still open, and the two files.
 * @param {ApprovalApp} app @param {string} folder For the downloads.
 */
export async function approveAfterLosingData(app, folder) {
  const laptopProfile = await app.newDevice({ viewport: { width: 1400, height: 900 } });
  const phoneProfile = await app.newDevice({ viewport: { width: 390, height: 844 } });
  for (const device of [laptopProfile, phoneProfile]) await (await app.signIn(device)).close();

  await app.ask(laptopProfile);
  await clearSiteData(laptopProfile, app.origin);
  const laptop = await app.signIn(laptopProfile);
  await app.approve(laptop);
  await app.showsApproved(laptop);
  const files = await app.saveEvidence(laptop, folder);

  const phone = await app.open(phoneProfile);
  await app.showsApproved(phone);

  const report = await app.check(await app.newDevice(), files);
  const verdict = report.getByTestId("verdict");
  assert.equal(await verdict.getAttribute("data-verdict"), "verified", await verdict.innerText());
  assert.ok((await verdict.innerText()).includes(`${USER} approved`));
  assert.equal(await report.locator("[data-file=matches]").count(), 1);
  return { laptop, phone, report, files };
}
