// @ts-nocheck
// Planted mistakes, which show that the year's checkers can fail. Each changes the source of one module while Node loads it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

const ROOT = new URL("../../../", import.meta.url);

/**
 * `foundBy` is the checker that must fail, and the others do not look. The search begins at `seed`, which has found the mistake before.
 * The text `right` must occur once in `file`, so update it when that line changes.
 */
export const MISTAKES = {
  "a-full-device-gets-nothing-on-its-return": {
    file: "apps/approvals/src/delivery/outbox.ts",
    right: "await this.#heardFrom(user, device, endpoint.clock.now() - LIST_AGE_MS_MAX);",
    wrong: "await this.#post(device);",
    foundBy: "a device has every open request",
    seed: 4,
  },
  "each-request-reports-the-absence": {
    file: "apps/approvals/src/delivery/rules/mailbox.ts",
    right: "results.some(({ isReached }) => isReached) ? undefined : before.stall",
    wrong: 'has === "requests" ? before.stall : undefined',
    foundBy: "reports do not grow with an absence",
    seed: 1,
  },
  "accepting-a-device-sends-nothing": {
    file: "apps/approvals/src/delivery/outbox.ts",
    right: "this.#inBackground(this.#listChanged(user));",
    wrong: "Promise.resolve();",
    foundBy: "a device has every open request",
    seed: 6,
  },
  "a-device-says-hello-only-once": {
    file: "apps/approvals/src/deciding/rules/hello.ts",
    right: "return since.length >= ACTIVE.devices;",
    wrong: "return false;",
    foundBy: "a device has every open request",
    seed: 10,
  },
  "the-addressee-pays": {
    file: "apps/approvals/src/asking/rules/asked.ts",
    right: "causedBy ?? (to.length === 1 ? to[0] : undefined)",
    wrong: "to[0]",
    foundBy: "one user's acts refuse nothing to another",
    seed: 1,
  },
  "full-values-refuse-an-ending": {
    file: "web-client/ts/endpoint/endpoint_base.ts",
    right: "valuesOf(client, true)",
    wrong: "valuesOf(client)",
    foundBy: "each approval ends once",
    seed: 4,
  },
  "an-open-tab-says-no-hello": {
    file: "apps/approvals/src/deciding/greeter.ts",
    right: "this.#lookAgain(openedAt, looks);",
    wrong: "",
    foundBy: "a device has every open request",
    seed: 10,
  },
  "a-reply-to-a-full-device-fails": {
    file: "web-client/ts/app/serve/server.ts",
    right: "!isConversationFull(thrown)",
    wrong: "true",
    foundBy: "reports do not grow with an absence",
    seed: 65,
  },
  "a-later-ending-replaces-the-first": {
    file: "apps/approvals/src/asking/rules/asked.ts",
    right: "asked.ending === undefined ? { ...asked, ending,",
    wrong: "true ? { ...asked, ending,",
    foundBy: "each approval ends once",
    seed: 4,
  },
  "no-catch-up-before-an-approval": {
    file: "apps/approvals/src/asking/rules/planner.ts",
    right: 'this.#tried.get(nameOf(catchUp)) !== "done"',
    wrong: "false",
    foundBy: "an earlier rejection wins",
    seed: 4,
  },
  "a-failed-catch-up-counts-as-done": {
    file: "apps/approvals/src/asking/rules/planner.ts",
    right: 'this.#tried.get(nameOf(catchUp)) !== "done"',
    wrong: "!this.#tried.has(nameOf(catchUp))",
    foundBy: "an earlier rejection wins",
    seed: 4,
  },
  "a-failed-check-counts-as-done": {
    file: "apps/approvals/src/asking/rules/planner.ts",
    right: 'step.kind === "check" && result === "done"',
    wrong: 'step.kind === "check"',
    foundBy: "a retired device approves nothing",
    seed: 1,
  },
  "the-check-uses-a-stored-list": {
    file: "apps/approvals/src/asking/reconciler.ts",
    right: "deviceOf(device, 0)",
    wrong: "deviceOf(device, Infinity)",
    foundBy: "a retired device approves nothing",
    seed: 1,
  },
  "a-restore-replaces-a-receipt": {
    file: "apps/approvals/src/receipt_store/rules/stage.ts",
    right: 'given.outcome ? "known" : "conflict"',
    wrong: 'given.outcome ? "added" : "conflict"',
    foundBy: "no receipt is lost or changed",
    seed: 1,
  },
  "no-date-is-added-later": {
    file: "apps/approvals/src/receipt_store/upkeep.ts",
    right: 'this.#store.inStage("undated", 1).length > 0',
    wrong: "false",
    foundBy: "each receipt gets a date",
    seed: 1,
  },
  "a-restore-frees-the-erased-keys": {
    file: "apps/approvals/src/receipt_store/operator_calls.ts",
    right: "this.#store.erase(entry.hash);",
    wrong: "",
    foundBy: "a used key asks nobody",
    seed: 21,
  },
  "each-restore-reports-a-lost-request": {
    file: "apps/approvals/src/receipt_store/rules/stage.ts",
    right: 'if (given.outcome === undefined) return "known";',
    wrong: 'if (given.outcome === undefined && stored.outcome !== undefined) return "known";',
    foundBy: "what a former agent has left is reported once",
    seed: 7,
  },
  "a-failed-handler-counts-as-done": {
    file: "apps/approvals/src/object/result_dispatcher.ts",
    right: "await this.#callApp(key, asked);",
    wrong: "await this.#callApp(key, asked).catch(() => {});",
    foundBy: "onApproval gets the agent's own results",
    seed: 2,
  },
  "a-hand-over-leaves-the-recipients": {
    file: "apps/approvals/src/asking/sent_requests.ts",
    right: "await this.removeRecipient(recipient);",
    wrong: ";",
    foundBy: "a hand-over leaves no values",
    seed: 1,
  },
  "a-late-lookup-stores-an-erased-user": {
    file: "web-client/ts/app/cloudflare/erasure.ts",
    right: "directory.stopStoring(user, devices);",
    wrong: "",
    foundBy: "an erased user stays erased",
    seed: 43,
  },
  "an-erased-user-still-pays": {
    file: "apps/approvals/src/asking/erasure.ts",
    right: "await outbox.takeOverPayments(user);",
    wrong: "",
    foundBy: "an erased user stays erased",
    seed: 14,
  },
  "a-former-agents-request-stays-open": {
    file: "apps/approvals/src/deciding/rules/received.ts",
    right: "formerly?.includes(asker)",
    wrong: "false",
    foundBy: "a device shows its user's receipts",
    seed: 1,
  },
  "a-groups-reply-goes-to-the-author": {
    file: "web-client/ts/app/serve/reply.ts",
    right: "writeOnce(address,",
    wrong: "writeOnce(this.#message.author,",
    foundBy: "a message is answered",
    seed: 16,
  },
  "serve-forgets-its-reply": {
    file: "web-client/ts/app/serve/reply.ts",
    right: "writeOnce(address, hash,",
    wrong: "writeOnce(address, crypto.randomUUID(),",
    foundBy: "a message arrives at most once, and in order",
    seed: 52,
  },
  "a-view-misses-a-certification": {
    file: "web-client/ts/app/conversations/views.ts",
    right: 'case "post":',
    wrong: 'case "post": return event.storedBy.length > 0 ? undefined : only(event.address);',
    foundBy: "a view shows what the export has",
    seed: 1,
  },
  "a-row-shows-less-than-the-report": {
    file: "web-client/ts/app/conversations/rules/rows.ts",
    right: 'kind !== "file"',
    wrong: 'kind !== "file" && kind !== "sentence"',
    foundBy: "a view shows what the export has",
    seed: 1,
  },
  "an-older-page-leaves-a-gap": {
    file: "web-client/ts/app/conversations/page_cache.ts",
    right: "this.#readRange(window.start, first)",
    wrong: "this.#readRange(window.start, kept.length > 0 ? first - 1 : first)",
    foundBy: "a view shows what the export has",
    seed: 5,
  },
  "a-newer-page-repeats-a-post": {
    file: "web-client/ts/app/conversations/page_cache.ts",
    right: "first + kept.length, end",
    wrong: 'first + kept.length - (move === "newer" ? 1 : 0), end',
    foundBy: "a view shows what the export has",
    seed: 5,
  },
  "a-scan-skips-a-post": {
    file: "web-client/ts/app/conversations/rules/window.ts",
    right: "end: start }",
    wrong: "end: start - 1 }",
    foundBy: "a view shows what the export has",
    seed: 2,
  },
  "a-line-stays-cached": {
    file: "web-client/ts/app/conversations/lines.ts",
    right: "if (affected(address)) line.invalidate();",
    wrong: ";",
    foundBy: "the list agrees with the conversations",
    seed: 1,
  },
  "reading-leaves-the-count": {
    file: "web-client/ts/app/conversations/unread.ts",
    right: "if (address !== undefined) this.#changes.report(only(address));",
    wrong: "",
    foundBy: "the list agrees with the conversations",
    seed: 1,
  },
  "a-read-notice-stays-unread": {
    file: "web-client/ts/app/conversations/rules/unread.ts",
    right: " && !seen.has(hash)",
    wrong: "",
    foundBy: "the list agrees with the conversations",
    seed: 13,
  },
  "showing-a-post-marks-it-as-read": {
    file: "web-client/ts/app/conversations/unread.ts",
    right: "const isDue =",
    wrong: "void this.acknowledge(address, deliveries); const isDue =",
    foundBy: "the list agrees with the conversations",
    seed: 1,
  },
  "an-answer-leaves-the-invitation": {
    file: "web-client/ts/app/conversations/catalog.ts",
    right: "return isOwn && ",
    wrong: "return false && ",
    foundBy: "the list agrees with the conversations",
    seed: 3,
  },
  "an-unsent-post-has-no-row": {
    file: "web-client/ts/app/conversations/timeline.ts",
    right: "hasNewer ? [] : uncertified",
    wrong: 'hasNewer ? [] : uncertified.filter(({ stage }) => stage !== "recorded")',
    foundBy: "no post is lost in silence",
    seed: 2,
  },
  "nobody-is-awaited": {
    file: "web-client/ts/app/conversations/view.ts",
    right: "isAwaited: awaited.includes(member.agent)",
    wrong: "isAwaited: false",
    foundBy: "no post is lost in silence",
    seed: 1,
  },
  "a-view-waits-for-a-retired-device": {
    file: "web-client/ts/app/conversations/view.ts",
    right: "this.#roster.nextLookupInMs(members, awaited)",
    wrong: "Infinity",
    foundBy: "no post is lost in silence",
    seed: 12,
  },
  "a-sign-out-does-not-wait": {
    file: "web-client/ts/app/retirement/sign_out.ts",
    right: "const ended = new Set",
    wrong: "return; const ended = new Set",
    foundBy: "a sign-out leaves no post unsent",
    seed: 29,
  },
  "one-quota-fills-every-view": {
    file: "web-client/ts/app/conversations/view.ts",
    right: 'event.kind === "quota" && event.address === address',
    wrong: 'event.kind === "quota"',
    foundBy: "one member's acts refuse nothing to another conversation",
    seed: 1,
  },
  "one-block-holds-for-everybody": {
    file: "web-client/ts/app/conversations/people.ts",
    right: "=== party) return true;",
    wrong: "!== undefined) return true;",
    foundBy: "one member's acts refuse nothing to another conversation",
    seed: 4,
  },
  "all-conversations-share-one-limit": {
    file: "web-client/ts/app/conversations/composer.ts",
    right: "signal?.throwIfAborted();",
    wrong:
      'if (endpoint.state.posts.length >= endpoint.limits.unfinishedPosts) throw new ConclaveError("certification-unavailable", "too many posts", { retryable: true });',
    foundBy: "one member's acts refuse nothing to another conversation",
    seed: 1,
  },
};

/** The source of the mistake's file, with the mistake in it. Throws if the right text is not there exactly once. */
export function sourceWith(name) {
  assert.ok(name in MISTAKES, `the mistakes are: ${Object.keys(MISTAKES).join(", ")}`);
  const { file, right, wrong } = MISTAKES[name];
  const parts = readFileSync(new URL(file, ROOT), "utf8").split(right);
  assert.equal(parts.length, 2, `the mistake ${name} no longer applies to ${file}`);
  return parts.join(wrong);
}

/** Call it before the module is loaded. */
export function plant(name) {
  const source = sourceWith(name);
  const url = new URL(MISTAKES[name].file, ROOT);
  registerHooks({
    load: (loaded, context, next) => ({ ...next(loaded, context), ...(loaded === url.href && { source }) }),
  });
}
