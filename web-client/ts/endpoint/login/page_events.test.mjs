// Tests which of a page's events reach the login's reducer, and which draft they carry.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PageEvents } from "./page_events.ts";

/** Installs a page, and returns it with a function that fires an event and returns what was reported. */
function page(t) {
  const window = new EventTarget();
  const document = { hidden: false, activeElement: null };
  const globals = {
    window,
    document,
    addEventListener: (type, listener) => window.addEventListener(type, listener),
    removeEventListener: (type, listener) => window.removeEventListener(type, listener),
  };
  Object.assign(globalThis, globals);
  t.after(() => Object.keys(globals).forEach((name) => delete globalThis[name]));
  const inputs = [];
  const events = new PageEvents((input) => inputs.push(input));
  return { document, events, fire: (type) => (window.dispatchEvent(new Event(type)), inputs.splice(0)) };
}

test("showing, focusing or resuming the page is a return, as is its network, but hiding it is not", (t) => {
  const { document, events, fire } = page(t);
  for (const type of ["visibilitychange", "focus", "pageshow", "resume", "online"])
    assert.deepEqual(fire(type), [{ kind: "returned" }], type);
  document.hidden = true;
  assert.deepEqual(fire("visibilitychange"), []);
  events.stop();
  assert.deepEqual([...fire("focus"), ...fire("click")], []);
});

test("input carries the text of the last field in use, even after the focus has moved to a button", (t) => {
  const { document, fire } = page(t);
  assert.deepEqual(fire("click"), [{ kind: "used", draft: undefined }]);
  document.activeElement = { matches: () => true, value: "I accept" };
  for (const type of ["keydown", "pointerdown", "beforeinput"])
    assert.deepEqual(fire(type), [{ kind: "used", draft: "I accept" }], type);
  document.activeElement = { matches: () => false, value: "Send" };
  assert.deepEqual(fire("click"), [{ kind: "used", draft: "I accept" }]);
});
