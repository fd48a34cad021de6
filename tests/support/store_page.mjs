// Opens, inspects and restores one store in a browser's page. Start at `storePage` and `withStore`.

import { createCipheriv } from "node:crypto";
import { recordedStore, storesInPage } from "./stores.mjs";

/** An unreachable address, for opening a store offline. */
export const NOWHERE = "http://127.0.0.1:1";
export const STORE = "a store";
/** The databases of a page that has only the store and its wrapping key. */
export const STORE_AND_KEY = [STORE, `${STORE} key`];

/** The wrapping key of every store that `withStore` loads. A real one cannot be exported, so none can be recorded. */
const WRAPPING_KEY = Buffer.alloc(32, 1);

/** The recorded store as a browser keeps it: with its seed encrypted. */
export function browserStore() {
  const content = recordedStore();
  const row = content.stores.local.find(([[name]]) => name === "agent");
  const agent = JSON.parse(row[1]);
  const nonce = Buffer.alloc(12);
  const cipher = createCipheriv("aes-256-gcm", WRAPPING_KEY, nonce);
  const wrapped = Buffer.concat([nonce, cipher.update(agent.seed, "base64url"), cipher.final(), cipher.getAuthTag()]);
  row[1] = JSON.stringify({ ...agent, seed: wrapped.toString("base64url") });
  return content;
}

/** A page of a fresh profile, or of `context`. `prepare` runs in it before any other script. */
export async function storePage(suite, { prepare, context } = {}) {
  const within = context ?? (await suite.browser.newContext());
  if (!context) await within.addInitScript(storesInPage);
  const page = await within.newPage();
  if (prepare) await page.addInitScript(prepare);
  await page.goto(`${suite.deployment.url}/favicon.svg`);
  return page;
}

/** A page of a fresh profile whose store has `content`. */
export async function withStore(suite, content, prepare) {
  const page = await storePage(suite, { prepare });
  await page.evaluate(
    async ([name, rows, bytes]) => {
      await window.stores.load(name, rows);
      const key = await crypto.subtle.importKey("raw", Uint8Array.from(bytes), "AES-GCM", false, ["decrypt"]);
      (await window.stores.open(`${name} key`, 1, (made) => made.createObjectStore("key").put(key, ["key"]))).close();
    },
    [STORE, content, [...WRAPPING_KEY]],
  );
  return page;
}

export const dump = (page, name = STORE) => page.evaluate((store) => window.stores.dump(store), name);

export const databases = (page) => page.evaluate(() => window.stores.names());

export const inspect = (page) =>
  page.evaluate(async (storageName) => (await import("/client/index.js")).Endpoint.inspect({ storageName }), STORE);

/** Opens the store as `window.endpoint`, offline by default. Returns the error with its cause, or an empty object. */
export const open = (page, { url = NOWHERE, name = "alice" } = {}) =>
  page.evaluate(
    async (options) => {
      const { Endpoint } = await import("/client/index.js");
      window.phases = [];
      const plain = (error) =>
        error && { code: error.code, message: error.message, retryable: error.retryable, cause: plain(error.cause) };
      try {
        const onOpening = (progress) => window.phases.push(progress);
        window.endpoint = await Endpoint.open({ ...options, worker: false, onOpening });
        return {};
      } catch (error) {
        return plain(error);
      }
    },
    { url, name, storageName: STORE },
  );

export const close = (page) => page.evaluate(() => window.endpoint.close());

/** The texts of the open endpoint's history with bob. */
export const texts = (page) =>
  page.evaluate(() => Array.fromAsync(window.endpoint.history("agent:bob"), ({ content }) => content[0].text));
