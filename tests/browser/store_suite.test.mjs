// Runs the conversation engine's store suite against IndexedDB in a real browser. The requirement ids are listed with
// the test cases in the Rust source.

import assert from "node:assert/strict";
import fs from "node:fs/promises";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { launch } from "../support/browser.mjs";

const ROOT = path.resolve(import.meta.dirname, "../..");
/** The directory of the wasm module that contains the test cases, built by `cargo xtask build store-suite`. */
const MODULE = path.join(ROOT, "target/store-suite");
/** The directory of the built client package, which provides the IndexedDB host. */
const PACKAGE = path.join(ROOT, "target/client-package");
/** The test page's origin. No server listens there, because the tests intercept every request. */
const ORIGIN = "http://localhost";
const TYPES = { ".js": "text/javascript", ".wasm": "application/wasm" };

/** Reads the case names from the crate's source. The in-memory store passes the same cases. */
async function listed() {
  const source = await fs.readFile(path.join(ROOT, "crates/conversation/src/test_support/store_suite.rs"), "utf8");
  const [, list] = source.match(/^suite! \{\n([^}]+)^\}/m);
  return list.match(/\w+/g);
}

const cases = await listed();

describe("the store suite on IndexedDB", () => {
  let browser;

  before(async () => {
    browser = await launch();
  });
  after(() => browser?.close());

  /** Loads the module in a fresh profile. If it panics, `panicked` rejects with the console message. */
  async function open() {
    const context = await browser.newContext();
    await context.route(`${ORIGIN}/**`, async (route) => {
      const name = new URL(route.request().url()).pathname.slice(1);
      if (!name) return route.fulfill({ contentType: "text/html", body: "<!doctype html><title>store suite</title>" });
      const type = TYPES[path.extname(name)];
      if (!type) return route.fulfill({ status: 404 });
      return route.fulfill({
        contentType: type,
        body: await fs.readFile(path.join(name.startsWith("dist/") ? PACKAGE : MODULE, name)),
      });
    });
    const page = await context.newPage();
    const said = [];
    page.on("console", (line) => said.push(line.text()));
    const panicked = new Promise((_, reject) => {
      page.on("pageerror", (error) => reject(new Error([...said, error.message].join("\n"))));
    });
    await page.goto(`${ORIGIN}/`);
    await page.evaluate(async () => {
      // Makes the second row write of the next batch throw `QuotaExceededError`, once.
      globalThis.fillDiskForNextBatch = () => {
        const { put } = IDBObjectStore.prototype;
        let rows = 0;
        IDBObjectStore.prototype.put = function (...row) {
          rows += 1;
          if (rows === 1) return put.apply(this, row);
          IDBObjectStore.prototype.put = put;
          throw new QuotaExceededError();
        };
      };
      globalThis.suite = await import("/index.js");
      await globalThis.suite.default({ module_or_path: fetch("/index_bg.wasm") });
      globalThis.suite.set_database_provider((await import("/dist/hosts/browser/browser.js")).browser);
    });
    return { context, page, panicked };
  }

  let opened;
  /**
   * Runs `use` with the shared page. Replaces the page after a failure, because a panic leaves the wasm module
   * unusable.
   */
  async function inPage(use) {
    opened ??= await open();
    const { context, page, panicked } = opened;
    try {
      return await Promise.race([use(page), panicked]);
    } catch (error) {
      opened = undefined;
      await context.close();
      throw error;
    }
  }

  test("the wasm module contains exactly the cases that run against the in-memory store", async () => {
    const held = await inPage((page) => page.evaluate(() => globalThis.suite.storeSuiteCases()));
    assert.deepEqual(held, cases);
    assert.ok(cases.length > 0);
    assert.equal(new Set(cases).size, cases.length);
  });

  test("runStoreSuiteCase() returns false for an unknown case name", async () => {
    assert.equal(await inPage((page) => page.evaluate(() => globalThis.suite.runStoreSuiteCase("no case"))), false);
  });

  for (const name of cases) {
    test(name.replaceAll("_", " "), async () => {
      const ran = await inPage((page) => page.evaluate((of) => globalThis.suite.runStoreSuiteCase(of), name));
      assert.equal(ran, true, "there is no case of this name");
    });
  }
});
