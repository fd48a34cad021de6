// Starts Chromium and drives the demo's agents in its windows.

/** @import { BrowserContext, Page, Request } from "playwright-core" */
import fs from "node:fs";
import { chromium } from "playwright-core";
import { send } from "./chat_page.mjs";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";

const FLAGS = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** Chromium flags that save CPU and that no page can observe. Benchmarks do not use them. */
const CPU_SAVING_FLAGS = [
  // Delay wasm optimisation, because most pages close within seconds, before the compilation would pay off.
  "--js-flags=--wasm-tiering-budget=60000000",
  // This flag overrides Playwright's own feature list, so it must include `CDPScreenshotNewSurface`, which screenshots
  // need. The last entry disables a feature that hardens the browser's own memory.
  "--enable-features=CDPScreenshotNewSurface,NetworkServiceInProcess2,PartitionAllocBackupRefPtr:brp-mode/disabled",
  "--in-process-gpu",
];

/** Playwright's launch options for the full Chromium browser, which is what users run. */
export const LAUNCH_OPTIONS = {
  executablePath: process.env.CONCLAVE_CHROMIUM ?? "/usr/bin/chromium",
  headless: true,
  args: FLAGS,
};

/**
 * The path of Chromium without its user interface, from Debian's `chromium-headless-shell` package. Even in headless
 * mode, the full browser builds a window with a toolbar for each profile, which triples the cost of a profile.
 */
const HEADLESS_SHELL = `${LAUNCH_OPTIONS.executablePath}-headless-shell`;

/**
 * Starts the headless shell if it is installed, and otherwise the full browser. Each context is a separate profile with
 * its own storage.
 * @param {string[]} flags
 */
export function launch(...flags) {
  const executablePath = fs.existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : LAUNCH_OPTIONS.executablePath;
  return chromium.launch({ ...LAUNCH_OPTIONS, executablePath, args: [...FLAGS, ...CPU_SAVING_FLAGS, ...flags] });
}

/**
 * Starts the full browser. Use it for benchmarks, and for tests of privacy settings, which the headless shell lacks.
 */
export function launchOrdinary() {
  return chromium.launch(LAUNCH_OPTIONS);
}

/**
 * Collects a page's uncaught exceptions and console errors, to include in the message of a failing test.
 * @param {Page} page @param {string} name
 */
export function collectErrors(page, name) {
  /** @type {string[]} */
  const said = [];
  page.on("pageerror", (error) => said.push(`${name}: uncaught ${error.stack ?? error}`));
  page.on("console", (line) => {
    // Ignore the favicon, which the full browser requests automatically. Serving it through a Playwright route would
    // slow down every request and disable the cache.
    if (line.location().url.endsWith("/favicon.ico")) return;
    if (line.type() === "error") said.push(`${name}: ${line.text()}`);
  });
  return said;
}

/** @param {Page} page @param {string} id */
const byId = (page, id) => page.getByTestId(id);

/** The interval for polling a window's posts. Each poll slows down the page that the test is waiting for. */
const POSTS_POLL_MS = 100;

/** A browser window that runs one agent of the demo. */
export class AgentWindow {
  /** @param {Page} page @param {string} name */
  constructor(page, name) {
    this.page = page;
    this.name = name;
    page.setDefaultTimeout(DEFAULT_DEADLINE_MS);
    this.said = collectErrors(page, name);
  }

  /**
   * Opens the demo in a new window of `context`, enters the agent's name, and waits until the agent is connected.
   * @param {BrowserContext} context @param {string} url @param {string} name
   */
  static async open(context, url, name) {
    const window = new AgentWindow(await context.newPage(), name);
    await window.page.goto(`${url}/demo/`);
    await byId(window.page, "name-input").fill(name);
    await byId(window.page, "name-submit").click();
    await window.isOpen();
    return window;
  }

  /**
   * Reloads the page while the deployment is down, and waits until the agent is open and connected. If one of the
   * page's files failed to load, reloads again once `back` resolves, as a user would.
   * @param {Promise<unknown>} back
   */
  async reloadWhile(back) {
    const { page } = this;
    const files = ["document", "script", "stylesheet"];
    /** @param {Request} request */
    const isFile = (request) => files.includes(request.resourceType()) || request.url().endsWith(".wasm");
    let isCut = false;
    const cut = new Promise((resolve) => {
      /** @param {Request} request */
      const note = (request) => {
        if (!isFile(request)) return;
        isCut = true;
        resolve(undefined);
      };
      page.on("requestfailed", note);
      page.on("response", (response) => response.status() >= 500 && note(response.request()));
    });
    const opened = page
      .reload()
      .then(() => this.isOpen())
      .catch((error) => {
        if (!isCut) throw error;
      });
    await Promise.race([opened, cut]);
    await back;
    if (!isCut) return;
    // Chromium refuses a reload while it is still switching to its error page.
    await until("the page to reload", async () => (await page.reload())?.ok());
    await this.isOpen();
  }

  /** Resolves when the agent is open and connected. */
  async isOpen() {
    await byId(this.page, "agent-name").filter({ hasText: this.name }).waitFor();
    await this.page.locator('[data-testid="connection"][data-state="online"]').waitFor();
  }

  /**
   * Shows the conversation with these agents, starting it if necessary.
   * @param {...string} names
   */
  async talkTo(...names) {
    await this.submitMembers(names.join(", "));
    await until(`${names} to be accepted`, async () => (await byId(this.page, "members-input").inputValue()) === "");
  }

  /**
   * Enters `text` in the "Talk to" field and submits it.
   * @param {string} text
   */
  async submitMembers(text) {
    await byId(this.page, "members-input").fill(text);
    await byId(this.page, "members-submit").click();
  }

  /**
   * Opens a conversation that another agent started.
   * @param {string} address
   */
  async join(address) {
    const item = this.page.locator(`.conclave-summary[data-address="${address}"]`);
    await item.waitFor();
    await item.click();
    await byId(this.page, "conversation").waitFor();
  }

  get field() {
    return this.page.getByRole("textbox", { name: "Message" });
  }

  get sendButton() {
    return this.page.getByRole("button", { name: "Send", exact: true });
  }

  /**
   * Submits a post without waiting for certification.
   * @param {string} text
   */
  say(text) {
    return send(this.page, text);
  }

  /** Returns the text and stage of each post on the page, in order. */
  posts() {
    // Use `evaluate`, because a locator needs more calls and would load Playwright's large script into the page a
    // second time.
    return this.page.evaluate(() =>
      Array.from(document.querySelectorAll(".conclave-post"), (post) => ({
        text: Array.from(post.querySelectorAll(".conclave-post-text"), (part) => part.textContent).join("\n"),
        stage: post.getAttribute("data-status"),
      })),
    );
  }

  /**
   * Resolves when the page shows exactly these texts, all certified, in this order.
   * @param {string[]} texts
   */
  async holds(texts) {
    let last;
    try {
      await until(
        `${this.name} to hold ${texts.length} certified posts`,
        async () => {
          last = await this.posts();
          return (
            last.length === texts.length &&
            last.every(({ text, stage }, at) => stage === "certified" && text === texts[at])
          );
        },
        2 * DEFAULT_DEADLINE_MS,
        POSTS_POLL_MS,
      );
    } catch (error) {
      throw new Error(
        `${/** @type {Error} */ (error).message}; it holds ${JSON.stringify(last)}; it said ${this.said.join("\n")}`,
      );
    }
  }

  /**
   * Resolves when a post with this text is on the page, certified or not.
   * @param {string} text
   */
  sees(text) {
    return this.page.locator(".conclave-post-text").filter({ hasText: text }).first().waitFor();
  }

  /** Waits for an alert on the page, and returns the text of the last one. */
  async alert() {
    const alert = this.page.getByRole("alert").last();
    await alert.waitFor();
    return alert.textContent();
  }

  async reload() {
    await this.page.reload();
    await this.isOpen();
  }
}
