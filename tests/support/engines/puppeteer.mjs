// Launches Firefox and Chromium with Puppeteer. Playwright is unsuitable here, because it requires its own build of
// Firefox and keeps every Chromium page visible, which prevents pages from being frozen.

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
  // Loaded with `require` because type checking runs before the packages in `tests/tools` are installed.
  const puppeteer = createRequire(import.meta.url)("puppeteer-core");
  // Network events are disabled because no test uses them, and they accounted for a third of the run time in Firefox.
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

/** Preferences that disable background work in Firefox that pages cannot observe. */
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
