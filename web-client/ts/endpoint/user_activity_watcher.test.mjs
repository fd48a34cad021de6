// Tests which events count as a sign that the user is present at this device.

import assert from "node:assert/strict";
import { test } from "node:test";
import { UserActivityWatcher } from "./user_activity_watcher.ts";

function watchWith(t, globals) {
  Object.assign(globalThis, globals);
  t.after(() => Object.keys(globals).map((name) => delete globalThis[name]));
  t.mock.timers.enable({ apis: ["Date"] });
  const told = [];
  const { promise: closed, resolve } = Promise.withResolvers();
  const watch = new UserActivityWatcher({ closed, call: async (_, [activity]) => told.push(activity) });
  return { watch, told, close: async () => resolve() };
}

const pageOf = (hidden) => Object.assign(new EventTarget(), { hidden, defaultView: new EventTarget() });

test("a visible page reports opening, focus, typing and sending as activity until the endpoint closes", async (t) => {
  const document = pageOf(false);
  const { watch, told, close } = watchWith(t, { document });
  document.defaultView.dispatchEvent(new Event("focus"));
  for (const _ of "hello") document.dispatchEvent(new Event("keydown"));
  watch.onSend();
  await close();
  document.defaultView.dispatchEvent(new Event("focus"));
  assert.deepEqual(told, ["look", "look", "look", "write"]);
});

test("a hidden tab reports no activity until it becomes visible", (t) => {
  const document = pageOf(true);
  const { watch, told } = watchWith(t, { document });
  watch.onSend();
  for (const hidden of [false, true]) Object.assign(document, { hidden }).dispatchEvent(new Event("visibilitychange"));
  assert.deepEqual(told, ["look", "leave"]);
});

test("a send from a service worker is not reported as user activity", (t) => {
  const { watch, told } = watchWith(t, { ServiceWorkerGlobalScope: EventTarget });
  watch.onSend();
  assert.deepEqual(told, []);
});
