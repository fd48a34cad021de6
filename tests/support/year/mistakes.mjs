// @ts-nocheck
// Planted mistakes, which show that the year's checkers can fail. Each changes the source of one module while Node loads it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { registerHooks, stripTypeScriptTypes } from "node:module";

// The built modules are minified, so a mistake is planted in the source, which is loaded in place of its module.
const SOURCES = new URL("../../../web-client/ts/", import.meta.url);
const DIST = new URL("../../../target/client-package/dist/", import.meta.url);

/**
 * `foundBy` is the checker that must fail, and the others do not look. The search begins at `seed`, which has found the mistake before.
 * The text `right` must occur once in `file`, so update it when that line changes.
 */
export const MISTAKES = {
  "a-full-device-gets-nothing-on-its-return": {
    file: "app/delivery/outbox.ts",
    right: "await this.#heardFrom(user, device, endpoint.clock.now() - LIST_AGE_MS_MAX);",
    wrong: "await this.#post(device);",
    foundBy: "a device has every open request",
    seed: 8,
  },
  "each-request-reports-the-absence": {
    file: "rules/delivery/mailbox.ts",
    right: "results.some(({ isReached }) => isReached) ? undefined : before.stall",
    wrong: 'has === "requests" ? before.stall : undefined',
    foundBy: "reports do not grow with an absence",
    seed: 1,
  },
  "accepting-a-device-sends-nothing": {
    file: "app/delivery/outbox.ts",
    right: "this.#inBackground(this.#listChanged(user));",
    wrong: "Promise.resolve();",
    foundBy: "a device has every open request",
    seed: 15,
  },
  "a-device-says-hello-only-once": {
    file: "rules/approvals/hello.ts",
    right: "return since.length >= ACTIVE.devices;",
    wrong: "return false;",
    foundBy: "a device has every open request",
    seed: 16,
  },
  "the-addressee-pays": {
    file: "rules/approvals/asked.ts",
    right: "causedBy ?? (to.length === 1 ? to[0] : undefined)",
    wrong: "to[0]",
    foundBy: "one user's acts refuse nothing to another",
    seed: 11,
  },
  "full-values-refuse-an-ending": {
    file: "endpoint/endpoint_base.ts",
    right: "valuesOf(client, true)",
    wrong: "valuesOf(client)",
    foundBy: "each approval ends once",
    seed: 8,
  },
  "an-open-tab-says-no-hello": {
    file: "app/approvals/greeter.ts",
    right: "this.#lookAgain(openedAt, looks);",
    wrong: "",
    foundBy: "a device has every open request",
    seed: 26,
  },
  "a-reply-to-a-full-device-fails": {
    file: "app/serve/server.ts",
    right: 'failureReason(thrown) !== "away"',
    wrong: "true",
    foundBy: "reports do not grow with an absence",
    seed: 37,
  },
  "a-later-ending-replaces-the-first": {
    file: "rules/approvals/asked.ts",
    right: "asked.ending === undefined ? { ...asked, ending,",
    wrong: "true ? { ...asked, ending,",
    foundBy: "each approval ends once",
    seed: 14,
  },
  "no-catch-up-before-an-approval": {
    file: "rules/approvals/planner.ts",
    right: 'this.#tried.get(nameOf(catchUp)) !== "done"',
    wrong: "false",
    foundBy: "an earlier rejection wins",
    seed: 14,
  },
  "a-failed-catch-up-counts-as-done": {
    file: "rules/approvals/planner.ts",
    right: 'this.#tried.get(nameOf(catchUp)) !== "done"',
    wrong: "!this.#tried.has(nameOf(catchUp))",
    foundBy: "an earlier rejection wins",
    seed: 14,
  },
  "a-failed-check-counts-as-done": {
    file: "rules/approvals/planner.ts",
    right: 'step.kind === "check" && result === "done"',
    wrong: 'step.kind === "check"',
    foundBy: "a retired device approves nothing",
    seed: 9,
  },
  "the-check-uses-a-stored-list": {
    file: "app/approvals/reconciler.ts",
    right: "maxAgeMs: 0",
    wrong: "maxAgeMs: Infinity",
    foundBy: "a retired device approves nothing",
    seed: 8,
  },
  "a-restore-replaces-a-receipt": {
    file: "rules/receipts/stage.ts",
    right: 'given.outcome ? "known" : "conflict"',
    wrong: 'given.outcome ? "added" : "conflict"',
    foundBy: "no receipt is lost or changed",
    seed: 4,
  },
  "no-date-is-added-later": {
    file: "app/cloudflare/receipts/upkeep.ts",
    right: 'this.#store.inStage("undated", 1).length > 0',
    wrong: "false",
    foundBy: "each receipt gets a date",
    seed: 1,
  },
  "a-restore-frees-the-erased-keys": {
    file: "app/cloudflare/receipts/operator_calls.ts",
    right: "this.#store.erase(entry.hash);",
    wrong: "",
    foundBy: "a used key asks nobody",
    seed: 37,
  },
  "each-restore-reports-a-lost-request": {
    file: "rules/receipts/stage.ts",
    right: 'if (given.outcome === undefined) return "known";',
    wrong: 'if (given.outcome === undefined && stored.outcome !== undefined) return "known";',
    foundBy: "what a former agent has left is reported once",
    seed: 6,
  },
  "a-failed-handler-counts-as-done": {
    file: "app/cloudflare/result_dispatcher.ts",
    right: "await this.#callApp(key, asked);",
    wrong: "await this.#callApp(key, asked).catch(() => {});",
    foundBy: "onApproval gets the agent's own results",
    seed: 4,
  },
  "a-hand-over-leaves-the-recipients": {
    file: "app/approvals/sent_requests.ts",
    right: "await this.removeRecipient(recipient);",
    wrong: ";",
    foundBy: "a hand-over leaves no values",
    seed: 1,
  },
  "a-late-lookup-stores-an-erased-user": {
    file: "app/approvals/erasure.ts",
    right: "directory.stopStoring(user, devices);",
    wrong: "",
    foundBy: "an erased user stays erased",
    seed: 13,
  },
  "an-erased-user-still-pays": {
    file: "app/approvals/erasure.ts",
    right: "await outbox.takeOverPayments(user);",
    wrong: "",
    foundBy: "an erased user stays erased",
    seed: 4,
  },
  "a-former-agents-request-stays-open": {
    file: "rules/approvals/received.ts",
    right: "formerly?.includes(asker)",
    wrong: "false",
    foundBy: "a device shows its user's receipts",
    seed: 1,
  },
  "an-idle-tab-gets-no-reply": {
    file: "app/messages/writer.ts",
    right: "destinations.add(answered.agent);",
    wrong: ";",
    foundBy: "a message is answered",
    seed: 13,
  },
  "had-does-not-count": {
    file: "rules/messages/verdict.ts",
    right: "Math.min(had, next)",
    wrong: "next",
    foundBy: "a green file shows what each author had",
    seed: 67,
  },
  "an-author-has-all-that-is-stored": {
    file: "app/messages/writer.ts",
    right: "commit, draft.seen.last",
    wrong: "commit, commit.thread.lastReceived",
    foundBy: "a green file shows what each author had",
    seed: 9,
  },
  "since-does-not-count": {
    file: "rules/messages/verdict.ts",
    right: "said.since > begin",
    wrong: "false",
    foundBy: "a green file lacks no honest message",
    seed: 16,
  },
  "another-user-hands-since-on": {
    file: "app/messages/historian.ts",
    right: "from === partyOf(endpoint) && thread.unvouched === 0",
    wrong: "true",
    foundBy: "a green file lacks no honest message",
    seed: 16,
  },
  "repair-ignores-the-listing": {
    file: "app/messages/repairer.ts",
    right: "mayRepair(",
    wrong: "Array.of(",
    foundBy: "a new device gets no old message without consent",
    seed: 2,
  },
  "a-backlog-is-repaired-for-a-new-device": {
    file: "rules/messages/stored.ts",
    right: "CLOCK_GAP_MS = 10_000",
    wrong: "CLOCK_GAP_MS = Infinity",
    foundBy: "a new device gets no old message without consent",
    seed: 6,
  },
  "nobody-repairs": {
    file: "app/messages/repairer.ts",
    right: "mayRepair(",
    wrong: "!Array.of(",
    foundBy: "honest devices converge",
    seed: 10,
  },
  "an-offline-message-goes-by-an-old-list": {
    file: "app/delivery/fan_out.ts",
    right: "&& !isOnline",
    wrong: "&& false",
    foundBy: "honest devices converge",
    seed: 87,
  },
  "serve-forgets-its-reply": {
    file: "app/messages/writer.ts",
    right: "isAnswered: true",
    wrong: "",
    foundBy: "serve answers each message once, and no history",
    seed: 17,
  },
};

/** The source of the mistake's file, with the mistake in it. Throws if the right text is not there exactly once. */
export function sourceWith(name) {
  assert.ok(name in MISTAKES, `the mistakes are: ${Object.keys(MISTAKES).join(", ")}`);
  const { file, right, wrong } = MISTAKES[name];
  const parts = readFileSync(new URL(file, SOURCES), "utf8").split(right);
  assert.equal(parts.length, 2, `the mistake ${name} no longer applies to ${file}`);
  return parts.join(wrong);
}

/** Call it before the module is loaded. */
export function plant(name) {
  const source = stripTypeScriptTypes(sourceWith(name));
  const url = new URL(MISTAKES[name].file.replace(/ts$/, "js"), DIST);
  registerHooks({
    load: (loaded, context, next) => ({ ...next(loaded, context), ...(loaded === url.href && { source }) }),
  });
}
