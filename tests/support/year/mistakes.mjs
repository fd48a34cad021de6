// @ts-nocheck
// Deliberate bugs that demonstrate that the simulated year's checkers can fail. Each one patches the source of one
// module as Node loads it.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

const ROOT = new URL("../../../", import.meta.url);

/**
 * The injectable bugs by name. `foundBy` is the checker that must fail; the other checkers are disabled. The search
 * starts at `seed`, which has caught the bug before. The text `right` must occur exactly once in `file`, so update it
 * when that line changes. With `inTabs`, the bug is injected into `served_views.mjs` instead of the year.
 */
export const MISTAKES = {
  "device-lookup-fails-when-the-value-store-is-full": {
    file: "web-client/ts/store/owned_store.ts",
    right: "createValues(this, true)",
    wrong: "createValues(this)",
    foundBy: "every message is eventually answered",
    seed: 1,
  },
  "reply-to-a-full-conversation-fails-instead-of-being-held": {
    file: "web-client/ts/agents/server.ts",
    right: "!isConversationFull(thrown)",
    wrong: "true",
    foundBy: "warnings are not repeated or logged without a cause",
    seed: 1,
  },
  "held-reply-is-not-retried-when-the-conversation-has-space": {
    file: "web-client/ts/agents/server.ts",
    right: " && !hasRoom",
    wrong: "",
    foundBy: "every message is eventually answered",
    seed: 1,
  },
  "accepting-a-device-does-not-release-held-messages": {
    file: "web-client/ts/agents/server.ts",
    right: "!isAccepted && ",
    wrong: "",
    foundBy: "every message is eventually answered",
    seed: 5,
  },
  "held-message-is-reported-on-every-retry": {
    file: "web-client/ts/agents/server.ts",
    right: "work.wasHeld = true;",
    wrong: "",
    foundBy: "warnings are not repeated or logged without a cause",
    seed: 1,
  },
  "author-check-uses-a-stale-device-list": {
    file: "web-client/ts/endpoint/posts/delivery.ts",
    right: "maxAgeMs = LIST_AGE_MS_MAX",
    wrong: "maxAgeMs = Infinity",
    foundBy: "the handler never receives a message from a retired or unaccepted device",
    seed: 7,
  },
  "previous-agent-store-is-not-deleted-on-time": {
    file: "web-client/ts/cloudflare/storage_cleanup.ts",
    right: "this.#agentHistory.deletionDueAt, ",
    wrong: "",
    foundBy: "a previous agent's store is kept for 30 days or until a user is erased",
    seed: 1,
  },
  "erasure-does-not-delete-the-reply-budget": {
    file: "web-client/ts/cloudflare/reply_budget.ts",
    right: "this.#kv.delete(",
    wrong: "void (",
    foundBy: "no data about an erased user remains or reappears",
    seed: 1,
  },
  "late-lookup-stores-an-erased-user-again": {
    file: "web-client/ts/users/device_directory.ts",
    right: "this.#erased.set(user, ",
    wrong: "void (user, ",
    foundBy: "no data about an erased user remains or reappears",
    seed: 83,
  },
  "erasure-does-not-block-new-conversations": {
    file: "web-client/ts/cloudflare/erasure.ts",
    right: "await blockNewConversations(agent, erasure);",
    wrong: "",
    foundBy: "no data about an erased user remains or reappears",
    seed: 26,
  },
  "group-reply-is-sent-only-to-the-author": {
    file: "web-client/ts/agents/reply.ts",
    right: "sendOnce(address,",
    wrong: "sendOnce(this.#message.author,",
    foundBy: "every message is eventually answered",
    seed: 3,
  },
  "retried-reply-is-not-deduplicated": {
    file: "web-client/ts/agents/reply.ts",
    right: "sendOnce(address, hash,",
    wrong: "sendOnce(address, crypto.randomUUID(),",
    foundBy: "messages are delivered at most once and in order",
    seed: 4,
  },
  "view-ignores-a-newly-certified-post": {
    file: "web-client/ts/conversations/catalog.ts",
    right: "this.#raiseCount(event.address, event.position + 1);",
    wrong: ";",
    foundBy: "a view's rows match the conversation's export",
    seed: 1,
  },
  "views-are-not-restarted-with-a-new-owner": {
    file: "web-client/ts/tabs/store_owner_link.ts",
    right: "for (const watcher of [...this.#watchers]) rpc.watch(watcher);",
    wrong: "",
    foundBy: "a view's rows match the conversation's export",
    seed: 12,
  },
  "row-text-omits-data-parts": {
    file: "web-client/ts/rules/display/display.ts",
    right: 'kind !== "file"',
    wrong: 'kind !== "file" && kind !== "data"',
    foundBy: "a view's rows match the conversation's export",
    seed: 1,
  },
  "loading-an-older-page-leaves-a-gap": {
    file: "web-client/ts/rules/util/patch.ts",
    right: "pieces.push({ from, count: 1 })",
    wrong: "pieces.push({ from, count: from === 0 ? 0 : 1 })",
    foundBy: "a view's rows match the conversation's export",
    seed: 1,
  },
  "loading-a-newer-page-duplicates-a-post": {
    file: "web-client/ts/conversations/loader.ts",
    right: "appendPending(entries, ",
    wrong: 'appendPending(query.move === "newer" ? [...entries, ...entries.slice(-1)] : entries, ',
    foundBy: "a view's rows match the conversation's export",
    seed: 2,
  },
  "history-scan-skips-a-post": {
    file: "web-client/ts/conversations/rules/history_window.ts",
    right: "end: start }",
    wrong: "end: start - 1 }",
    foundBy: "a view's rows match the conversation's export",
    seed: 1,
  },
  "conversation-summary-is-never-invalidated": {
    file: "web-client/ts/conversations/summary_cache.ts",
    right: "if (affected(address)) entry.invalidate();",
    wrong: ";",
    foundBy: "the conversation list and unread counts match the conversations",
    seed: 1,
  },
  "marking-as-read-does-not-update-the-unread-count": {
    file: "web-client/ts/conversations/unread_tracker.ts",
    right: "if (changed.size > 0) this.#onChange((address) => changed.has(address));",
    wrong: "",
    foundBy: "the conversation list and unread counts match the conversations",
    seed: 1,
  },
  "uncertified-post-stays-unread-after-being-read": {
    file: "web-client/ts/conversations/rules/unread.ts",
    right: " && !seen.has(hash)",
    wrong: "",
    foundBy: "the conversation list and unread counts match the conversations",
    seed: 4,
  },
  "showing-a-post-marks-it-as-read": {
    file: "web-client/ts/conversations/unread_tracker.ts",
    right: "const isDue =",
    wrong: "void this.#acknowledge(deliveries); const isDue =",
    foundBy: "the conversation list and unread counts match the conversations",
    seed: 1,
  },
  "replying-does-not-clear-the-invitation": {
    file: "web-client/ts/conversations/catalog.ts",
    right: "(isOwn && ",
    wrong: "(false && ",
    foundBy: "the conversation list and unread counts match the conversations",
    seed: 3,
  },
  "view-omits-unsent-posts": {
    file: "web-client/ts/conversations/loader.ts",
    right: "Infinity ? [] : uncertified",
    wrong: 'Infinity ? [] : uncertified.filter(({ stage }) => stage !== "recorded")',
    foundBy: "no post is silently lost",
    seed: 1,
  },
  "view-never-shows-which-member-it-is-waiting-for": {
    file: "web-client/ts/views/rules/device_switches.ts",
    right: "isAwaited: awaited.includes(member.agent)",
    wrong: "isAwaited: false",
    foundBy: "no post is silently lost",
    seed: 1,
  },
  "view-keeps-waiting-for-a-retired-device": {
    file: "web-client/ts/views/view.ts",
    right: "this.#roster.nextLookupInMs(members, awaited, loaded.total)",
    wrong: "Infinity",
    foundBy: "no post is silently lost",
    seed: 5,
  },
  "retirement-does-not-wait-for-unsent-posts": {
    file: "web-client/ts/app/retirement_guard.ts",
    right: "const late = () =>",
    wrong: "return; const late = () =>",
    foundBy: "retiring strands no post",
    seed: 2,
  },
  "quota-event-applies-to-every-conversation": {
    file: "web-client/ts/views/view.ts",
    right: 'event.kind === "quota" && event.address === this.address',
    wrong: 'event.kind === "quota"',
    foundBy: "activity in one conversation never blocks another",
    seed: 1,
  },
  "blocking-one-contact-blocks-everyone": {
    file: "web-client/ts/conversations/member_cache.ts",
    right: "=== party) return true;",
    wrong: "!== undefined) return true;",
    foundBy: "activity in one conversation never blocks another",
    seed: 1,
  },
  "unfinished-post-limit-is-shared-by-all-conversations": {
    file: "web-client/ts/views/send_post.ts",
    right: "const at = await endpoint.checkedNow();",
    wrong:
      'if (endpoint.state.posts.length >= internalsOf(endpoint).limits.unfinishedPosts) throw new ConclaveError("certification-unavailable", "too many posts", { retryable: true }); const at = await endpoint.checkedNow();',
    foundBy: "activity in one conversation never blocks another",
    seed: 1,
  },
  "context-lists-only-the-last-announced-post": {
    file: "web-client/ts/views/rules/post_context.ts",
    right: "othersUncertifiedHashes(reached, own)",
    wrong: "othersUncertifiedHashes(reached, own).slice(-1)",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 1,
  },
  "reordered-posts-are-not-marked": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "...marksForReorderedPosts(transcript, [anchor, ...announced]),",
    wrong: "",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 1,
  },
  "context-omits-the-announced-posts": {
    file: "web-client/ts/views/rules/post_context.ts",
    right: "return { after, announced, meanwhile: [...listed].slice(announced.length) };",
    wrong: "return { after };",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 1,
  },
  "row-keeps-stale-marks-after-a-post-is-replaced": {
    file: "web-client/ts/views/rules/row_cache.ts",
    right: "rows.push(row);",
    wrong:
      "rows.push(row); if (row) row.marks = this.#last?.rows.find((old) => old?.hash === row.hash)?.marks ?? row.marks;",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 1,
  },
  "reply-to-a-withheld-post-is-not-marked": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "indexes.every((index) => index !== undefined) ? indexes : undefined",
    wrong: "indexes.filter((index) => index !== undefined)",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 1,
  },
  "reply-above-a-post-that-its-author-saw-is-not-marked": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "...marksForSeenPostsBelow(transcript, index, [...announced, ...meanwhile]),",
    wrong: "",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 3,
  },
  "reply-below-an-unseen-post-is-not-marked": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: "...marksForUnseenPostsAbove(transcript, index, anchor, seen),",
    wrong: "",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 1,
  },
  "crossed-posts-are-marked-as-replaced": {
    file: "web-client/ts/rules/display/post_order_warnings.ts",
    right: '{ kind: "crossed", first, last }',
    wrong: '{ kind: "other-posts" }',
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 1,
  },
  "view-does-not-load-earlier-posts-to-check-replies": {
    file: "web-client/ts/views/row_loader.ts",
    right: "needsEarlierPosts(rows, posts.at(-1)?.isPreview === true)",
    wrong: "false",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 3,
  },
  "context-does-not-report-a-changed-post": {
    file: "web-client/ts/views/rules/post_context.ts",
    right: "changed.length > 0 || ",
    wrong: "",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 6,
  },
  "history-scan-does-not-check-the-first-row-of-a-page": {
    file: "web-client/ts/views/view.ts",
    right: "loader.read(move, true)",
    wrong: "loader.read(move)",
    foundBy: "a reply is marked if and only if the posts above it differ from what its author saw",
    seed: 28,
  },
  "watches-are-not-restarted-after-a-lost-message": {
    file: "web-client/ts/tabs/rpc_client.ts",
    right: "offset !== this.#reports",
    wrong: "false",
    foundBy: "every view ends equal to a fresh snapshot",
    inTabs: true,
    seed: 7,
  },
  "served-post-count-is-not-raised": {
    file: "web-client/ts/conversations/catalog.ts",
    right: "this.#raiseCount(event.address, event.position + 1);",
    wrong: ";",
    foundBy: "every view ends equal to a fresh snapshot",
    inTabs: true,
    seed: 1,
  },
  "hiding-a-group-does-not-update-the-list": {
    file: "web-client/ts/conversations/catalog.ts",
    right: "before.groups.get(address) !== after.groups.get(address) ||",
    wrong: "",
    foundBy: "every view ends equal to a fresh snapshot",
    inTabs: true,
    seed: 5,
  },
  "snapshots-do-not-share-unchanged-rows": {
    file: "web-client/ts/views/live_value.ts",
    right: "reuseUnchanged(previous, hidden || next)",
    wrong: "hidden || next",
    foundBy: "unchanged rows keep their identity",
    inTabs: true,
    seed: 1,
  },
};

/**
 * Returns the source of the mistake's file with the mistake applied. Throws unless the `right` text occurs exactly
 * once.
 */
export function sourceWithMistake(name) {
  assert.ok(name in MISTAKES, `the mistakes are: ${Object.keys(MISTAKES).join(", ")}`);
  const { file, right, wrong } = MISTAKES[name];
  const parts = readFileSync(new URL(file, ROOT), "utf8").split(right);
  assert.equal(parts.length, 2, `the mistake ${name} no longer applies to ${file}`);
  return parts.join(wrong);
}

/** Registers a loader hook that injects the named mistake. Must be called before the affected module is loaded. */
export function plantMistake(name) {
  const source = sourceWithMistake(name);
  const url = new URL(MISTAKES[name].file, ROOT);
  registerHooks({
    load: (loaded, context, next) => ({ ...next(loaded, context), ...(loaded === url.href && { source }) }),
  });
}
