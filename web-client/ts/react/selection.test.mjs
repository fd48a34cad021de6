// Tests which events cancel a choice that is waiting for its address. `tests/browser/choosing.test.mjs` tests the hook.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { chooseAfter, select } from "./selection.ts";

const PAGE = "https://app.example/";

beforeEach(() => {
  const page = new EventTarget();
  Object.assign(globalThis, {
    location: new URL(PAGE),
    addEventListener: page.addEventListener.bind(page),
    removeEventListener: page.removeEventListener.bind(page),
    navigateTo(url) {
      location.href = url;
      page.dispatchEvent(new Event("popstate"));
    },
  });
});

/** Runs `interrupt` during a choice's lookup, and returns whether its result was shown. */
async function isShownDespite(interrupt) {
  const lookup = Promise.withResolvers();
  const shown = [];
  const choosing = chooseAfter(
    () => lookup.promise,
    (found) => shown.push(found),
  );
  await interrupt();
  lookup.resolve("agent:cem");
  await choosing;
  return shown.length > 0;
}

test("a choice is cancelled by any later one, even of what is already selected", async () => {
  assert.equal(await isShownDespite(() => select(undefined)), false);
  assert.equal(await isShownDespite(() => isShownDespite(() => undefined)), false);
});

test("a choice is cancelled by going back and forward again, but not by a link to `#`", async () => {
  assert.equal(await isShownDespite(() => [`${PAGE}other`, PAGE].forEach(globalThis.navigateTo)), false);
  assert.equal(await isShownDespite(() => globalThis.navigateTo(`${PAGE}#`)), true);
});

test("a choice is cancelled by a router's navigation, unless the same click caused both", async () => {
  const route = (path) => (location.pathname = path);
  assert.equal(await isShownDespite(() => route("/messages")), true);
  assert.equal(await isShownDespite(() => Promise.resolve("/settings").then(route)), false);
});
