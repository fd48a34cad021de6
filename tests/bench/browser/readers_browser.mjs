// The browser that runs the agents being measured. Nothing else runs in it during a measurement, so all of its
// processes' CPU time can be attributed to them.

import fs from "node:fs";
import path from "node:path";
import { chromium } from "playwright-core";
import { LAUNCH_OPTIONS } from "../../support/browser.mjs";
import { waitUntilQuiet } from "../../support/counting/quiet.mjs";
import { Tab } from "../../support/counting/tab.mjs";
import { temporaryFolder } from "../../support/deployment.mjs";
import { writeLongHistory } from "../../support/long_history.mjs";
import { countRestyled } from "../../support/restyles.mjs";
import { CURRENT } from "../support/builds.mjs";
import { cpuMs } from "../support/cpu.mjs";
import { withCpuProfile } from "./cpu_profile.mjs";
import { serveSite } from "./site.mjs";

/** The timeout for loading or calling a page. Fully verifying the largest store takes minutes on a busy machine. */
const CALL_TIMEOUT_MS = 20 * 60_000;

/** A tab that loads the current build's `views` page by default. */
class BenchmarkTab extends Tab {
  load(app) {
    return super.load({ page: "views", build: CURRENT, ...app });
  }
}

export class ReadersBrowser {
  #folder = temporaryFolder();
  #url;
  #site;
  #context;
  #session;

  /**
   * Serves the site and launches Chromium. `url` is the deployment's URL, and `siteOptions` is passed to `serveSite`.
   */
  static async launch(url, siteOptions) {
    const browser = new ReadersBrowser();
    const folder = browser.#folder.path;
    browser.#url = url;
    browser.#site = await serveSite(path.join(folder, "site"), siteOptions);
    // Keep the profile on disk. With an in-memory profile, durable IndexedDB transactions would cost nothing.
    browser.#context = await chromium.launchPersistentContext(path.join(folder, "profile"), LAUNCH_OPTIONS);
    browser.#session = await browser.#context.browser().newBrowserCDPSession();
    return browser;
  }

  /**
   * Creates an agent with `conversations` conversations and a total of `posts` posts. Returns the conversations'
   * addresses. The other `options` are passed to `writeLongHistory`.
   */
  async writeHistory(name, { posts, ...options }) {
    await using page = await this.newEmptyPage();
    return await writeLongHistory(page, name, posts / options.conversations, { ...options, url: this.#url });
  }

  /** Opens a page without scripts, which can import the unbundled client from `/client/`. */
  async newEmptyPage() {
    const page = await this.#context.newPage();
    await page.goto(`${this.#site.url}/empty.html`);
    return page;
  }

  get siteUrl() {
    return this.#site.url;
  }

  /** Opens an empty tab. Pass `site` and `url` to reach the site and the deployment through relays. */
  async newTab({ site = this.siteUrl, url = this.#url } = {}) {
    return new BenchmarkTab(await this.#context.newPage(), { site, url, timeoutMs: CALL_TIMEOUT_MS });
  }

  /**
   * Waits until the browser is idle, then runs `work`. Returns its result together with the CPU time of all processes
   * and the peak memory of the page's process, which also runs the page's worker. If `CONCLAVE_BENCH_PROFILE` is set
   * and the title `what` is given, also prints a profile.
   */
  async measure(what, work) {
    // Opening or closing a tab keeps the browser busy for a while. Including that work in both measurements would pull
    // their ratio towards 1.
    await waitUntilQuiet();
    return withCpuProfile(what, this.#context.browser(), async () => {
      const before = await this.#processes();
      const result = await work();
      const processes = await this.#cpuUsedSince(before);
      return { ...result, processes, cpuMs: totalCpuMs(processes), peakMib: peakMib(busiestPage(processes).id) };
    });
  }

  /**
   * Waits until the browser is idle, then runs `work`. Returns its result, the CPU time of all processes, and the peak
   * memory that it added to the page's process and to the browser's main process, which runs IndexedDB.
   */
  async measureAddedMemory(work) {
    await waitUntilQuiet();
    const before = await this.#processes();
    const usedMib = new Map(before.map(({ id }) => [id, resetPeakMib(id)]));
    const result = await work();
    const addedMib = new Map(before.map(({ id }) => [id, peakMib(id) - usedMib.get(id)]));
    const processes = await this.#cpuUsedSince(before);
    const main = before.find(({ type }) => type === "browser");
    const pageMib = addedMib.get(busiestPage(processes).id);
    return { ...result, cpuMs: totalCpuMs(processes), pageMib, browserMib: addedMib.get(main.id) };
  }

  /** Runs `work` and returns the number of elements that the browser restyled while it ran. */
  countRestyled(work) {
    return countRestyled(this.#context.browser(), work);
  }

  async #processes() {
    const { processInfo } = await this.#session.send("SystemInfo.getProcessInfo");
    return processInfo.map(({ id, type }) => ({ id, type, ms: cpuMs(id) ?? 0 }));
  }

  async #cpuUsedSince(before) {
    const earlier = new Map(before.map(({ id, ms }) => [id, ms]));
    return (await this.#processes()).map((one) => ({
      ...one,
      ms: Math.max(0, one.ms - (earlier.get(one.id) ?? 0)),
    }));
  }

  async [Symbol.asyncDispose]() {
    await this.#context.close();
    await this.#site.stop();
    this.#folder.remove();
  }
}

const totalCpuMs = (processes) => processes.reduce((sum, { ms }) => sum + ms, 0);

const busiestPage = (processes) =>
  processes.filter(({ type }) => type === "renderer").sort((one, other) => other.ms - one.ms)[0];

/** Returns the peak resident memory of a process, or `NaN` if it has ended. */
function peakMib(pid) {
  const file = `/proc/${pid}/status`;
  return /VmHWM:\s*(\d+)/.exec(fs.existsSync(file) ? fs.readFileSync(file, "latin1") : "")?.[1] / 1_024;
}

/** Resets the peak of a process to its current resident memory, and returns that. */
function resetPeakMib(pid) {
  const file = `/proc/${pid}/clear_refs`;
  if (fs.existsSync(file)) fs.writeFileSync(file, "5");
  return peakMib(pid);
}
