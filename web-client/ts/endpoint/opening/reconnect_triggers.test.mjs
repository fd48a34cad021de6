// Tests which of the browser's events make an endpoint check its connection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { watchReconnectTriggers } from "./reconnect_triggers.ts";

/** Watches a fake browser on behalf of a fake client, which records its calls in `calls`. */
function watch(t) {
  const window = new EventTarget();
  const globals = {
    document: Object.assign(new EventTarget(), { visibilityState: "visible" }),
    addEventListener: window.addEventListener.bind(window),
    removeEventListener: window.removeEventListener.bind(window),
  };
  Object.assign(globalThis, globals);
  t.after(() => Object.keys(globals).forEach((name) => delete globalThis[name]));
  const calls = [];
  const { promise: closed, resolve } = Promise.withResolvers();
  watchReconnectTriggers({
    call: async (name) => calls.push(name),
    log: { failureHandler: () => assert.fail },
    closed,
  });
  return { window, page: globals.document, calls, close: () => (resolve(), closed) };
}

for (const type of ["online", "offline"]) {
  test(`the \`${type}\` event wakes an endpoint until it closes`, async (t) => {
    const { window, calls, close } = watch(t);
    window.dispatchEvent(new Event(type));
    assert.deepEqual(calls, ["wake"]);
    await close();
    window.dispatchEvent(new Event(type));
    assert.deepEqual(calls, ["wake"]);
  });
}

test("a page wakes its endpoint when it becomes visible, but not when it is hidden", (t) => {
  const { page, calls } = watch(t);
  for (const [visibilityState, expected] of [
    ["hidden", []],
    ["visible", ["wake"]],
  ]) {
    Object.assign(page, { visibilityState }).dispatchEvent(new Event("visibilitychange"));
    assert.deepEqual(calls, expected);
  }
});
