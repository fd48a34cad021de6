// Tests the events after which a page checks that its login is still valid.

import assert from "node:assert/strict";
import { test } from "node:test";
import { onPossibleLoginChange } from "./login_record.ts";

test("the login is checked again when the network returns or the page resumes", (t) => {
  const window = new EventTarget();
  const globals = {
    addEventListener: window.addEventListener.bind(window),
    removeEventListener: window.removeEventListener.bind(window),
  };
  Object.assign(globalThis, globals);
  t.after(() => Object.keys(globals).forEach((name) => delete globalThis[name]));
  const listener = t.mock.fn();
  const stop = onPossibleLoginChange(listener);
  for (const type of ["online", "pageshow", "resume", "visibilitychange"]) {
    listener.mock.resetCalls();
    window.dispatchEvent(new Event(type));
    assert.equal(listener.mock.callCount(), 1, type);
  }
  stop();
});
