// @ts-nocheck
// Planted mistakes, which show that the year's checkers can fail. Each changes the source of one module while Node
// loads it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

const ROOT = new URL("../../../", import.meta.url);

/**
 * `foundBy` is the checker that must fail, and the others do not look. The search begins at `seed`, which has found the
 * mistake before. The text `right` must occur once in `file`, so update it when that line changes.
 */
export const MISTAKES = {
  "full-values-refuse-a-lookup": {
    file: "web-client/ts/endpoint/endpoint.ts",
    right: "createValues(client, true)",
    wrong: "createValues(client)",
    foundBy: "a message is answered",
    seed: 1,
  },
  "a-reply-to-a-full-device-fails": {
    file: "web-client/ts/agents/server.ts",
    right: "!isConversationFull(thrown)",
    wrong: "true",
    foundBy: "reports do not grow with an absence",
    seed: 1,
  },
  "a-held-reply-misses-the-return": {
    file: "web-client/ts/agents/server.ts",
    right: " && !hasRoom",
    wrong: "",
    foundBy: "a message is answered",
    seed: 1,
  },
  "accepting-a-device-releases-nothing": {
    file: "web-client/ts/agents/server.ts",
    right: "!isAccepted && ",
    wrong: "",
    foundBy: "a message is answered",
    seed: 5,
  },
  "each-retry-reports-the-absence": {
    file: "web-client/ts/agents/server.ts",
    right: "work.wasHeld = true;",
    wrong: "",
    foundBy: "reports do not grow with an absence",
    seed: 1,
  },
  "the-judge-uses-a-stored-list": {
    file: "web-client/ts/users/author_checker.ts",
    right: "maxAgeMs = LIST_AGE_MS_MAX",
    wrong: "maxAgeMs = Infinity",
    foundBy: "the handler gets nothing from a retired or unaccepted device",
    seed: 7,
  },
  "a-former-store-stays": {
    file: "web-client/ts/cloudflare/storage_cleanup.ts",
    right: "this.#agentHistory.deletionDueAt, ",
    wrong: "",
    foundBy: "a former store stays for 30 days, or until an erasure",
    seed: 1,
  },
  "an-erased-user-keeps-her-budget": {
    file: "web-client/ts/cloudflare/reply_budget.ts",
    right: "this.#kv.delete(",
    wrong: "void (",
    foundBy: "an erased user stays erased",
    seed: 1,
  },
  "a-late-lookup-stores-an-erased-user": {
    file: "web-client/ts/cloudflare/erasure.ts",
    right: "directory.markErased(user, devices);",
    wrong: "",
    foundBy: "an erased user stays erased",
    seed: 65,
  },
  "a-first-post-outlasts-the-erasure": {
    file: "web-client/ts/cloudflare/erasure.ts",
    right: "await blockNewConversations(agent, erasure);",
    wrong: "",
    foundBy: "an erased user stays erased",
    seed: 26,
  },
  "a-groups-reply-goes-to-the-author": {
    file: "web-client/ts/agents/reply.ts",
    right: "sendOnce(address,",
    wrong: "sendOnce(this.#message.author,",
    foundBy: "a message is answered",
    seed: 3,
  },
  "serve-forgets-its-reply": {
    file: "web-client/ts/agents/reply.ts",
    right: "sendOnce(address, hash,",
    wrong: "sendOnce(address, crypto.randomUUID(),",
    foundBy: "a message arrives at most once, and in order",
    seed: 4,
  },
  "a-view-misses-a-certification": {
    file: "web-client/ts/conversations/loader.ts",
    right: "else this.#pages.update(change.entry);",
    wrong: "",
    foundBy: "a view shows what the export has",
    seed: 1,
  },
  "a-view-ignores-that-it-missed-events": {
    file: "web-client/ts/conversations/catalog.ts",
    right: ' || event.kind === "missed"',
    wrong: "",
    foundBy: "a view shows what the export has",
    seed: 12,
  },
  "a-row-shows-less-than-the-report": {
    file: "web-client/ts/rules/display/display.ts",
    right: 'kind !== "file"',
    wrong: 'kind !== "file" && kind !== "data"',
    foundBy: "a view shows what the export has",
    seed: 1,
  },
  "an-older-page-leaves-a-gap": {
    file: "web-client/ts/conversations/page_cache.ts",
    right: "this.#readRange(source, window.start, first)",
    wrong: "this.#readRange(source, window.start, kept.length > 0 ? first - 1 : first)",
    foundBy: "a view shows what the export has",
    seed: 1,
  },
  "a-newer-page-repeats-a-post": {
    file: "web-client/ts/conversations/page_cache.ts",
    right: "first + kept.length, end",
    wrong: 'first + kept.length - (move === "newer" ? 1 : 0), end',
    foundBy: "a view shows what the export has",
    seed: 2,
  },
  "a-scan-skips-a-post": {
    file: "web-client/ts/conversations/rules/history_window.ts",
    right: "end: start }",
    wrong: "end: start - 1 }",
    foundBy: "a view shows what the export has",
    seed: 1,
  },
  "a-line-stays-cached": {
    file: "web-client/ts/conversations/summary_cache.ts",
    right: "if (affected(address)) entry.invalidate(change);",
    wrong: ";",
    foundBy: "the list agrees with the conversations",
    seed: 1,
  },
  "reading-leaves-the-count": {
    file: "web-client/ts/conversations/unread_tracker.ts",
    right: "if (changed.size > 0) this.#changes.notify((address) => changed.has(address));",
    wrong: "",
    foundBy: "the list agrees with the conversations",
    seed: 1,
  },
  "a-read-notice-stays-unread": {
    file: "web-client/ts/conversations/rules/unread.ts",
    right: " && !seen.has(hash)",
    wrong: "",
    foundBy: "the list agrees with the conversations",
    seed: 4,
  },
  "showing-a-post-marks-it-as-read": {
    file: "web-client/ts/conversations/unread_tracker.ts",
    right: "const isDue =",
    wrong: "void this.acknowledge(address, deliveries); const isDue =",
    foundBy: "the list agrees with the conversations",
    seed: 1,
  },
  "an-answer-leaves-the-invitation": {
    file: "web-client/ts/conversations/catalog.ts",
    right: "return isOwn && ",
    wrong: "return false && ",
    foundBy: "the list agrees with the conversations",
    seed: 3,
  },
  "an-unsent-post-has-no-row": {
    file: "web-client/ts/conversations/loader.ts",
    right: "hasNewer ? [] : uncertified",
    wrong: 'hasNewer ? [] : uncertified.filter(({ stage }) => stage !== "recorded")',
    foundBy: "no post is lost in silence",
    seed: 1,
  },
  "nobody-is-awaited": {
    file: "web-client/ts/conversations/view.ts",
    right: "isAwaited: awaited.includes(member.agent)",
    wrong: "isAwaited: false",
    foundBy: "no post is lost in silence",
    seed: 1,
  },
  "a-view-waits-for-a-retired-device": {
    file: "web-client/ts/conversations/view.ts",
    right: "this.#roster.nextLookupInMs(members, awaited, loaded.total)",
    wrong: "Infinity",
    foundBy: "no post is lost in silence",
    seed: 5,
  },
  "a-sign-out-does-not-wait": {
    file: "web-client/ts/app/sign_out.ts",
    right: "const ended = new Set",
    wrong: "return; const ended = new Set",
    foundBy: "a sign-out leaves no post unsent",
    seed: 10,
  },
  "one-quota-fills-every-view": {
    file: "web-client/ts/conversations/view.ts",
    right: 'event.kind === "quota" && event.address === address',
    wrong: 'event.kind === "quota"',
    foundBy: "one member's acts refuse nothing to another conversation",
    seed: 1,
  },
  "one-block-holds-for-everybody": {
    file: "web-client/ts/conversations/member_cache.ts",
    right: "=== party) return true;",
    wrong: "!== undefined) return true;",
    foundBy: "one member's acts refuse nothing to another conversation",
    seed: 1,
  },
  "all-conversations-share-one-limit": {
    file: "web-client/ts/conversations/send_post.ts",
    right: "signal?.throwIfAborted();",
    wrong:
      'if (endpoint.state.posts.length >= endpoint.limits.unfinishedPosts) throw new ConclaveError("certification-unavailable", "too many posts", { retryable: true });',
    foundBy: "one member's acts refuse nothing to another conversation",
    seed: 1,
  },
  "a-context-lists-only-the-last-post": {
    file: "web-client/ts/conversations/rules/post_context.ts",
    right: "othersUncertifiedHashes(reached, own)",
    wrong: "othersUncertifiedHashes(reached, own).slice(-1)",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 1,
  },
  "a-reader-ignores-the-order": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "...marksForReorderedPosts(transcript, [anchor, ...announced]),",
    wrong: "",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 1,
  },
  "a-context-omits-the-announced-posts": {
    file: "web-client/ts/conversations/rules/post_context.ts",
    right: "return { after, announced, meanwhile: [...listed].slice(announced.length) };",
    wrong: "return { after };",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 1,
  },
  "a-mark-outlasts-a-replacement": {
    file: "web-client/ts/conversations/rules/row_cache.ts",
    right: "rows.push(row);",
    wrong:
      "rows.push(row); if (row) row.marks = this.#last?.rows.find((old) => old?.hash === row.hash)?.marks ?? row.marks;",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 1,
  },
  "a-withheld-post-is-forgiven": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "indexes.every((index) => index !== undefined) ? indexes : undefined",
    wrong: "indexes.filter((index) => index !== undefined)",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 1,
  },
  "a-reply-may-overtake": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "...marksForSeenPostsBelow(transcript, index, [...announced, ...meanwhile]),",
    wrong: "",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 3,
  },
  "a-reply-may-cross": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "...marksForUnseenPostsAbove(transcript, index, anchor, new Set(announced)),",
    wrong: "",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 1,
  },
  "a-crossing-is-called-a-replacement": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: '{ kind: "crossed", first, last }',
    wrong: '{ kind: "other-posts" }',
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 1,
  },
  "a-view-checks-only-its-page": {
    file: "web-client/ts/conversations/loader.ts",
    right: "!needsEarlierPosts(rows, hasGap)",
    wrong: "true",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 3,
  },
  "a-reply-hides-a-changed-row": {
    file: "web-client/ts/conversations/rules/post_context.ts",
    right: "changed.length > 0 || ",
    wrong: "",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 6,
  },
  "a-scan-leaves-a-first-row-unchecked": {
    file: "web-client/ts/conversations/view.ts",
    right: "loader.readPageWithPrecedingPosts(",
    wrong: "loader.read(",
    foundBy: "a reply's marks say whether it stands below what its author was shown",
    seed: 28,
  },
};

/** The source of the mistake's file, with the mistake in it. Throws if the right text is not there exactly once. */
export function sourceWithMistake(name) {
  assert.ok(name in MISTAKES, `the mistakes are: ${Object.keys(MISTAKES).join(", ")}`);
  const { file, right, wrong } = MISTAKES[name];
  const parts = readFileSync(new URL(file, ROOT), "utf8").split(right);
  assert.equal(parts.length, 2, `the mistake ${name} no longer applies to ${file}`);
  return parts.join(wrong);
}

/** Call it before the module is loaded. */
export function plantMistake(name) {
  const source = sourceWithMistake(name);
  const url = new URL(MISTAKES[name].file, ROOT);
  registerHooks({
    load: (loaded, context, next) => ({ ...next(loaded, context), ...(loaded === url.href && { source }) }),
  });
}
