// @ts-nocheck
// Planted mistakes, which show that the year's checkers can fail. Each changes the compiled text of one module while Node loads it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

const DIST = new URL("../../../target/client-package/dist/", import.meta.url);

/**
 * `foundBy` is the checker that must fail, and the others do not look. The search begins at `seed`, which has found the mistake before.
 * The text `right` must occur once in `file`, so update it when that line changes.
 */
export const MISTAKES = {
  "a-full-device-gets-nothing-on-its-return": {
    file: "app/delivery/outbox.js",
    right: "await this.#heardFrom(user, device, endpoint.clock.now() - LIST_AGE_MS_MAX);",
    wrong: "await this.#post(device);",
    foundBy: "a device has every open request",
    seed: 1,
  },
  "each-request-reports-the-absence": {
    file: "rules/delivery/mailbox.js",
    right: "results.some(({ isReached }) => isReached) ? undefined : before.stall",
    wrong: 'has === "requests" ? before.stall : undefined',
    foundBy: "reports do not grow with an absence",
    seed: 1,
  },
  "accepting-a-device-sends-nothing": {
    file: "app/delivery/outbox.js",
    right: "this.#inBackground(this.#listChanged(user));",
    wrong: "Promise.resolve();",
    foundBy: "a device has every open request",
    seed: 15,
  },
  "a-device-says-hello-only-once": {
    file: "rules/approvals/hello.js",
    right: "return since.length >= ACTIVE.devices;",
    wrong: "return false;",
    foundBy: "a device has every open request",
    seed: 16,
  },
  "the-addressee-pays": {
    file: "rules/approvals/asked.js",
    right: "causedBy ?? (to.length === 1 ? to[0] : undefined)",
    wrong: "to[0]",
    foundBy: "one user's acts refuse nothing to another",
    seed: 11,
  },
  "full-values-refuse-an-ending": {
    file: "endpoint/endpoint_base.js",
    right: "valuesOf(client, true)",
    wrong: "valuesOf(client)",
    foundBy: "each approval ends once",
    seed: 8,
  },
  "an-open-tab-says-no-hello": {
    file: "app/approvals/greeter.js",
    right: "this.#lookAgain(openedAt, looks);",
    wrong: "",
    foundBy: "a device has every open request",
    seed: 26,
  },
  "a-reply-to-a-full-device-fails": {
    file: "app/serve/server.js",
    right: 'failureReason(thrown) !== "away"',
    wrong: "true",
    foundBy: "reports do not grow with an absence",
    seed: 27,
  },
  "a-later-ending-replaces-the-first": {
    file: "rules/approvals/asked.js",
    right: "asked.ending === undefined ? { ...asked, ending,",
    wrong: "true ? { ...asked, ending,",
    foundBy: "each approval ends once",
    seed: 14,
  },
  "no-catch-up-before-an-approval": {
    file: "rules/approvals/planner.js",
    right: 'this.#tried.get(nameOf(catchUp)) !== "done"',
    wrong: "false",
    foundBy: "an earlier rejection wins",
    seed: 1,
  },
  "a-failed-catch-up-counts-as-done": {
    file: "rules/approvals/planner.js",
    right: 'this.#tried.get(nameOf(catchUp)) !== "done"',
    wrong: "!this.#tried.has(nameOf(catchUp))",
    foundBy: "an earlier rejection wins",
    seed: 14,
  },
  "a-failed-check-counts-as-done": {
    file: "rules/approvals/planner.js",
    right: 'step.kind === "check" && result === "done"',
    wrong: 'step.kind === "check"',
    foundBy: "a retired device approves nothing",
    seed: 9,
  },
  "the-check-uses-a-stored-list": {
    file: "app/approvals/reconciler.js",
    right: "maxAgeMs: 0",
    wrong: "maxAgeMs: Infinity",
    foundBy: "a retired device approves nothing",
    seed: 8,
  },
};

/** Call it before the module is loaded. */
export function plant(name) {
  assert.ok(name in MISTAKES, `the mistakes are: ${Object.keys(MISTAKES).join(", ")}`);
  const { file, right, wrong } = MISTAKES[name];
  const url = new URL(file, DIST);
  const parts = readFileSync(url, "utf8").split(right);
  assert.equal(parts.length, 2, `the mistake ${name} no longer applies to ${file}`);
  const source = parts.join(wrong);
  registerHooks({
    load: (loaded, context, next) => ({ ...next(loaded, context), ...(loaded === url.href && { source }) }),
  });
}
