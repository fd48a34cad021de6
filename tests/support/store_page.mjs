// Opens, inspects and restores a store in a browser page. The entry points are `storePage` and `withStore`.

/** @import { BrowserContext, Page } from "playwright-core" */
/** @import { ConclaveError } from "/client/index.js" */
/** @import { Content } from "./stores.mjs" */
/** @import { Suite } from "./suite.mjs" */
import assert from "node:assert/strict";
import { createCipheriv } from "node:crypto";
import { recordedStore, storesInPage } from "./stores.mjs";

/** An unreachable address, for opening a store offline. */
export const UNREACHABLE_URL = "http://127.0.0.1:1";
export const STORE = "a store";
/** The IndexedDB database names of the store and its wrapping key. */
export const STORE_AND_KEY = [STORE, `${STORE} key`];

/**
 * The fixed wrapping key for the stores that `withStore` loads. Real keys are non-extractable, so a fixture cannot
 * include one.
 */
const WRAPPING_KEY = Buffer.alloc(32, 1);

/** Returns the recorded store fixture with its seed encrypted, as it would be in a browser. */
export function browserStore() {
  const content = recordedStore();
  const row = content.stores.local.find(([key]) => String(key) === "agent");
  assert.ok(row, "the recorded store has an agent");
  const agent = JSON.parse(row[1]);
  const nonce = Buffer.alloc(12);
  const cipher = createCipheriv("aes-256-gcm", WRAPPING_KEY, nonce);
  const wrapped = Buffer.concat([nonce, cipher.update(agent.seed, "base64url"), cipher.final(), cipher.getAuthTag()]);
  row[1] = JSON.stringify({ ...agent, seed: wrapped.toString("base64url") });
  return content;
}

/**
 * Opens a page in `context`, or in a new profile by default. `prepare` runs before any of the page's own scripts.
 * @param {Suite} suite @param {{ prepare?: () => void, context?: BrowserContext }} [options]
 */
export async function storePage(suite, { prepare, context } = {}) {
  const within = context ?? (await suite.browser.newContext());
  if (!context) await within.addInitScript(storesInPage);
  const page = await within.newPage();
  if (prepare) await page.addInitScript(prepare);
  await page.goto(`${suite.deployment.url}/favicon.svg`);
  return page;
}

/**
 * Opens a page in a new profile, and loads `content` into its store.
 * @param {Suite} suite @param {Content} content @param {() => void} [prepare]
 */
export async function withStore(suite, content, prepare) {
  const page = await storePage(suite, { prepare });
  await page.evaluate(
    async ([name, rows, bytes]) => {
      await window.stores.load(name, rows);
      const key = await crypto.subtle.importKey("raw", Uint8Array.from(bytes), "AES-GCM", false, ["decrypt"]);
      (await window.stores.open(`${name} key`, 1, (made) => made.createObjectStore("key").put(key, ["key"]))).close();
    },
    /** @type {const} */ ([STORE, content, [...WRAPPING_KEY]]),
  );
  return page;
}

/** @param {Page} page */
export const dump = (page, name = STORE) => page.evaluate((store) => window.stores.dump(store), name);

/** @param {Page} page */
export const databases = (page) => page.evaluate(() => window.stores.names());

/** @param {Page} page */
export const inspect = (page) =>
  page.evaluate(async (storageName) => (await import("/client/index.js")).Endpoint.inspect({ storageName }), STORE);

/**
 * Opens the store as `window.endpoint`, offline by default. Returns an empty object on success, or the error and its
 * causes on failure.
 * @param {Page} page @param {{ url?: string, name?: string }} [options]
 */
export const open = (page, { url = UNREACHABLE_URL, name = "alice" } = {}) =>
  page.evaluate(
    async (options) => {
      const { Endpoint } = await import("/client/index.js");
      window.phases = [];
      /** @param {unknown} error @returns {object | undefined} */
      const plain = (error) => {
        if (!error) return undefined;
        const { code, message, retryable, cause } = /** @type {ConclaveError} */ (error);
        return { code, message, retryable, cause: plain(cause) };
      };
      try {
        window.endpoint = await Endpoint.open({
          ...options,
          worker: false,
          onOpening: (progress) => window.phases.push(progress),
        });
        return {};
      } catch (error) {
        return plain(error);
      }
    },
    { url, name, storageName: STORE, confirmAddress: true },
  );

/** @param {Page} page */
export const close = (page) => page.evaluate(() => window.endpoint.close());

/**
 * Returns the text of each post in the open endpoint's conversation with bob.
 * @param {Page} page
 */
export const texts = (page) =>
  page.evaluate(() =>
    Array.fromAsync(
      window.endpoint.history("agent:bob"),
      ({ content }) => /** @type {{ text: string }} */ (content[0]).text,
    ),
  );
