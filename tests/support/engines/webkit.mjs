// Starts WebKitGTK on a virtual display, and sends it the few WebDriver commands that the tests need.

/** @import { Engine } from "./engine.js" */
import { spawn } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import { temporaryFolder } from "../deployment.mjs";
import { listen } from "../listen.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../until.mjs";

const DRIVER = process.env.CONCLAVE_WEBKIT_DRIVER ?? "/usr/bin/WebKitWebDriver";

/** Environment variables for running WebKit in a container, which has no GPU and does not allow WebKit's sandbox. */
const VARIABLES = {
  WEBKIT_DISABLE_SANDBOX_THIS_IS_DANGEROUS: "1",
  WEBKIT_DISABLE_COMPOSITING_MODE: "1",
  NO_AT_BRIDGE: "1",
  no_proxy: "*",
};

/** Returns a free port for the driver, which cannot choose one itself. */
async function freePort() {
  const server = http.createServer();
  const { port } = new URL(await listen(server));
  await once(server.close(), "close");
  return port;
}

/** Starts WebKit's driver with its own virtual display and home folder. */
async function startDriver() {
  const home = temporaryFolder();
  const port = await freePort();
  // With `-displayfd`, Xvfb picks a free display and prints its number.
  const display = spawn("Xvfb", ["-displayfd", "1", "-noreset", "-nolisten", "tcp"], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  await once(display, "spawn");
  const [number] = await once(display.stdout, "data", { signal: AbortSignal.timeout(2 * DEFAULT_DEADLINE_MS) });
  const env = { ...process.env, ...VARIABLES, HOME: home.path, DISPLAY: `:${parseInt(number)}` };
  const driver = spawn(DRIVER, [`--port=${port}`], { env, stdio: "ignore" });
  const ended = Promise.allSettled([once(driver, "close"), once(display, "close")]);
  return {
    url: `http://127.0.0.1:${port}`,
    async stop() {
      // The browser exits when its display is killed.
      for (const child of [driver, display]) child.kill();
      await ended;
      home.remove();
    },
  };
}

/** @param {string} method @param {string} url @param {object} [body] */
async function command(method, url, body) {
  const response = await fetch(url, { method, body: body && JSON.stringify(body) });
  const { value } = await response.json();
  if (!response.ok) throw new Error(`WebDriver ${value.error}: ${value.message}`);
  return value;
}

/** @returns {Promise<Engine>} */
export async function startWebKit() {
  const driver = await startDriver();
  const session = await until("WebKit's driver", () => command("GET", `${driver.url}/status`), 2 * DEFAULT_DEADLINE_MS)
    .then(() =>
      command("POST", `${driver.url}/session`, {
        capabilities: { alwaysMatch: { timeouts: { script: 4 * DEFAULT_DEADLINE_MS } } },
      }),
    )
    .catch((error) => driver.stop().then(() => Promise.reject(error)));
  const base = `${driver.url}/session/${session.sessionId}`;
  // This tab stays open, because closing the last one ends the session.
  const first = await command("GET", `${base}/window`);

  /** @type {Promise<unknown>} */
  let last = Promise.resolve();
  /**
   * Sends a WebDriver command to the tab `handle`. Commands run one at a time, because a WebDriver session has a single
   * current tab.
   * @param {string} handle @param {string} method @param {string} path @param {object} [body]
   */
  const inTab = (handle, method, path, body) => {
    const result = last
      .then(() => command("POST", `${base}/window`, { handle }))
      .then(() => command(method, base + path, body));
    last = result.catch(() => undefined);
    return result;
  };

  return {
    async tab(url, { isShown = false } = {}) {
      const { handle } = await inTab(first, "POST", "/window/new", { type: isShown ? "window" : "tab" });
      await inTab(handle, "POST", "/url", { url });
      return {
        evaluate: (run, argument) =>
          inTab(handle, "POST", "/execute/sync", { script: `return (${run})(${JSON.stringify(argument)})`, args: [] }),
        reload: () => inTab(handle, "POST", "/refresh", {}),
        close: () => inTab(handle, "DELETE", "/window"),
      };
    },
    close: () => command("DELETE", base).finally(driver.stop),
  };
}
