// Starts Firefox and Chromium with Puppeteer. Playwright needs its own build of Firefox. In Chromium it keeps every
// page visible, so that none can be frozen.

/** @import { Engine } from "./engine.js" */
import { createRequire } from "node:module";
import { LAUNCH_OPTIONS } from "../browser.mjs";
import { DEFAULT_DEADLINE_MS } from "../until.mjs";

/**
 * @param {{ browser: "chrome" | "firefox", executablePath: string, args?: string[], extraPrefsFirefox?: object }}
 *   options
 * @returns {Promise<Engine>}
 */
async function start(options) {
  // Not imported, because types are checked before the packages of `tests/tools` are installed.
  const puppeteer = createRequire(import.meta.url)("puppeteer-core");
  // No test looks at requests, and reporting each one took a third of the time in Firefox.
  const browser = await puppeteer.launch({ ...options, networkEnabled: false, timeout: 4 * DEFAULT_DEADLINE_MS });
  return {
    async tab(url) {
      const page = await browser.newPage();
      page.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
      await page.goto(url);
      const session = options.browser === "chrome" ? await page.createCDPSession() : undefined;
      return {
        evaluate: (run, argument) => page.evaluate(run, argument),
        reload: () => page.reload(),
        close: () => page.close(),
        setFrozen: (isFrozen) => session.send("Page.setWebLifecycleState", { state: isFrozen ? "frozen" : "active" }),
      };
    },
    close: () => browser.close(),
  };
}

export const startChromium = () =>
  start({ browser: "chrome", executablePath: LAUNCH_OPTIONS.executablePath, args: LAUNCH_OPTIONS.args });

/** Turns off work that no page can observe. */
const FIREFOX_PREFERENCES = {
  "browser.cache.disk.enable": false,
  "browser.newtab.preload": false,
  "browser.pagethumbnails.capturing_disabled": true,
  "dom.ipc.processPrelaunch.enabled": false,
};

export const startFirefox = () =>
  start({
    browser: "firefox",
    executablePath: process.env.CONCLAVE_FIREFOX ?? "/usr/bin/firefox-esr",
    extraPrefsFirefox: FIREFOX_PREFERENCES,
  });
