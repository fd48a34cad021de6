// Tests which banners a chat shows in each state of its view and connection, and whether the user can write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ConclaveError, storageFullError } from "../../../rules/errors.ts";
import { LOADING } from "../../../views/rules/loading_placeholders.ts";
import {
  pendingNoticeInfo,
  selectNotices,
  shouldOfferBlock,
  shouldOfferHide,
  conversationWarnings,
  composerMode,
} from "./notice_banners.ts";
import { postDisplayStatus } from "./post_status.ts";

const ann = (fields) => ({ agent: "agent:u-ann", user: "user:ann", device: "ok", isAwaited: false, ...fields });
const AWAITED = { members: [ann({ isAwaited: true })] };
const ELSEWHERE = { error: new ConclaveError("not-a-member", "elsewhere") };

function factsOf({
  status = "online",
  failure,
  warnings,
  isEndedByApp = false,
  isLoadingUnread = false,
  postsNeedingYou = 0,
  stalledPosts = [],
  witnesses = [],
  acceptance,
  ...view
}) {
  return {
    own: "agent:u-ann",
    view: { ...LOADING, isLoading: false, members: [ann()], ...view },
    warnings: { changedKeys: [], fullMembers: [], isPaused: false, ...warnings },
    connection: { status, error: failure },
    isEndedByApp,
    isLoadingUnread,
    postsNeedingYou,
    stalledPosts,
    witnesses,
    acceptance,
  };
}

function assertStates(states) {
  for (const [facts, kinds, writing] of states) {
    const said = selectNotices(factsOf(facts)).map(({ kind }) => kind);
    assert.deepEqual([said.join(" "), composerMode(factsOf(facts))], [kinds, writing], JSON.stringify(facts));
  }
}

test("the `waitingForMembers` notice includes the time at which the wait began", () => {
  const notices = selectNotices(factsOf({ ...AWAITED, waitingSince: 7 }));
  assert.deepEqual(notices, [
    { kind: "waitingForMembers", members: ["user:ann"], since: 7, enough: undefined, posts: 0 },
  ]);
});

test("the waiting notice gives the number of signatures still needed, unless all members must sign", () => {
  const members = ["ben", "cem"].map((name) => ({ agent: `agent:${name}`, isAwaited: true }));
  const enoughOf = (signaturesNeeded) => {
    const progress = { stage: "proposed", signedBy: ["agent:ann", "agent:dan"], signaturesNeeded };
    return selectNotices(factsOf({ members, rows: [{ author: "agent:ann", progress }] }))[0].enough;
  };
  assert.deepEqual([3, 4].map(enoughOf), [1, undefined]);
});

test("the waiting notice omits witnesses, and gives a number only if it applies to the members that it names", () => {
  function noticeOf(awaited, signaturesNeeded) {
    const members = awaited.map((name) => ({ agent: `agent:${name}`, isAwaited: true }));
    const progress = { stage: "proposed", signedBy: ["agent:ann", "agent:dan"], signaturesNeeded };
    const facts = factsOf({ members, rows: [{ author: "agent:ann", progress }], witnesses: ["agent:w1", "agent:w2"] });
    const notices = selectNotices(facts);
    assert.equal(pendingNoticeInfo(notices, facts.view).namesAwaited, true);
    return [notices[0].members.join(), notices[0].enough];
  }
  assert.deepEqual(noticeOf(["ben", "w1"], 3), ["agent:ben", undefined]);
  assert.deepEqual(noticeOf(["ben", "cem", "w1"], 3), ["agent:ben,agent:cem", 1]);
  assert.deepEqual(noticeOf(["w1", "w2"], 3), ["agent:w1,agent:w2", 1]);
});

test("a warning about a witness is still shown", () => {
  const witnesses = ["agent:w1"];
  const members = [ann(), { agent: "agent:w1", device: "ok" }];
  for (const [kind, facts] of Object.entries({
    changedKey: { warnings: { changedKeys: witnesses } },
    memberStorageFull: { warnings: { fullMembers: witnesses } },
    agentsNotFound: { unregistered: witnesses },
  }))
    assert.deepEqual(selectNotices(factsOf({ members, witnesses, ...facts })), [{ kind, members: witnesses }]);
});

test("an expected invitation is shown only once accepting it has failed", () => {
  const invitation = { from: "user:ben", isWaiting: false };
  const waiting = { ...invitation, isWaiting: true };
  assertStates([
    [{ invitation, acceptance: "pending" }, "", "open"],
    [{ invitation: waiting, acceptance: "pending" }, "", "early"],
    [{ invitation: waiting, acceptance: "pending", status: "offline" }, "offline", "early"],
    [{ invitation: waiting, acceptance: new Error("failed") }, "error invitation", "closed"],
  ]);
});

test("the header keeps its buttons while an expected invitation is being accepted", () => {
  const accepting = { invitation: { from: "user:ann" }, acceptance: "pending", rows: [{}] };
  assert.equal(shouldOfferBlock(factsOf({ ...accepting, members: [ann(), ann()] })), true);
  assert.equal(shouldOfferHide(factsOf({ ...accepting, members: [ann(), ann(), ann()] })), true);
});

test("the `comeBackOnline` notice is shown only if the user's return would help certify a post", () => {
  const needing = { postsNeedingYou: 1 };
  const unsigned = { author: "agent:u-ann", progress: { stage: "proposed", signedBy: [] } };
  assertStates([
    [needing, "comeBackOnline", "open"],
    [{ ...needing, ...AWAITED }, "waitingForMembers", "open"],
    [{ ...needing, status: "offline" }, "offline", "open"],
    [{ ...needing, isBlocked: true }, "blocked", "closed"],
    [{ ...needing, isEndedByApp: true }, "ended", "closed"],
    [
      { ...needing, rows: [unsigned], members: [ann({ isAwaited: true, device: "retired" })] },
      "certificationStopped",
      "open",
    ],
  ]);
});

/** Returns everything that Eve's chat shows about why `rows` are waiting: first the banners, then each row's status. */
function saidOfWait(rows, { members = AWAITED.members, ...more } = {}) {
  const own = "agent:eve";
  const postsNeedingYou = rows.filter(({ author, needsAuthor }) => author === own && needsAuthor).length;
  const facts = factsOf({ rows, members: [...members, { agent: own }], postsNeedingYou, ...more });
  const notices = selectNotices(facts);
  const noticed = pendingNoticeInfo(notices, facts.view);
  const outcomes = rows.map((row, index) =>
    postDisplayStatus(row, { own, members: facts.view.members, isQueued: index > 0, noticed }, true),
  );
  return [...notices, ...outcomes].map(({ kind, members = [], posts }) =>
    [kind, ...members, ...(posts ? [posts] : [])].join(" "),
  );
}

function rowOf(author, stage, needsAuthor = true) {
  const signedBy = stage === "proposed" ? [author] : [];
  return { author, status: "sent", needsAuthor, receivedAt: 1, progress: { author, stage, signedBy } };
}

test("in a two-person chat, one notice explains the delay and the rows do not repeat it", () => {
  const own = [rowOf("agent:eve", "proposed"), rowOf("agent:eve", "sent")];
  assert.deepEqual(saidOfWait(own), ["waitingForMembers user:ann 2", "sent", "sent"]);
  const others = [rowOf("agent:u-ann", "sent"), rowOf("agent:u-ann", "sent")];
  assert.deepEqual(saidOfWait(others), ["waitingForMembers user:ann", "sent", "sent"]);
  const warnings = { fullMembers: ["agent:u-ann"] };
  assert.deepEqual(saidOfWait(others, { warnings }), ["memberStorageFull user:ann", "sent", "sent"]);
});

test("a pending row shows the reason for its delay when no notice covers it", () => {
  const own = [rowOf("agent:eve", "proposed")];
  assert.deepEqual(saidOfWait(own, { members: [ann()] }), ["comeBackOnline 1", "waitingFor user:ann"]);
  assert.deepEqual(saidOfWait(own, { status: "offline" }), ["offline", "waitingThenMustBeOnline user:ann"]);

  const moved = ann({ isAwaited: true, movedTo: { user: "user:ann", isAccepted: true } });
  assert.deepEqual(saidOfWait(own, { members: [moved] }), [
    "waitingForMembers user:ann",
    "membersSwitchedDevice user:ann",
    "waitingThenMustBeOnline user:ann",
  ]);

  const group = ["ben", "cem", "dan"].map((name) => ({ agent: `agent:${name}`, isAwaited: true }));
  const rows = [rowOf("agent:eve", "proposed", false), rowOf("agent:ben", "sent")];
  assert.deepEqual(saidOfWait(rows, { members: group }), [
    "waitingForMembers agent:ben agent:cem agent:dan",
    "sent",
    "queuedBehindPost agent:ben",
  ]);
});

test("waiting for a retired device shows `certificationStopped` and leaves the composer open", () => {
  const facts = factsOf({ members: [ann({ isAwaited: true, device: "retired" })], status: "offline" });
  assert.deepEqual(selectNotices(facts), [{ kind: "certificationStopped", members: ["user:ann"] }]);
  assert.equal(composerMode(facts), "open");
});

test("the view's state determines which notice is shown and whether the composer is open", () => {
  assertStates([
    [{}, "", "open"],
    [{ isLoading: true, status: "opening" }, "", "early"],
    [{ status: "opening" }, "checkingPosts", "early"],
    [AWAITED, "waitingForMembers", "open"],
    [{ ...AWAITED, status: "offline" }, "offline", "open"],
    [{ ...AWAITED, warnings: { fullMembers: ["agent:u-ann"] } }, "memberStorageFull", "open"],
    [{ warnings: { isPaused: true } }, "catchingUp", "open"],
    [{ warnings: { changedKeys: ["agent:u-ann"] } }, "changedKey", "open"],
    [{ invitation: { from: "user:ann", isWaiting: true } }, "invitation", "closed"],
    [{ invitation: { from: "user:ann", isWaiting: false } }, "invitation", "open"],
    [{ members: [ann({ device: "unaccepted" })] }, "newDevice", "open"],
    [{ ...AWAITED, isFull: true }, "storageLimitReached", "open"],
    [{ ...AWAITED, isBlocked: true }, "blocked", "closed"],
    [{ hasNewer: true }, "newerPostsExist", "closed"],
    [{ status: "offline", error: storageFullError(), failure: storageFullError() }, "error", "open"],
  ]);
});

test("warnings about a gap or changed posts are shown only if the user can write", () => {
  assertStates([
    [{ gap: "loading" }, "postsNotShown", "open"],
    [{ ...AWAITED, changedRows: ["a key"] }, "postsChanged waitingForMembers", "open"],
    [{ gap: "loading", changedRows: ["a key"], isBlocked: true }, "blocked", "closed"],
  ]);
});

test("stalled posts are reported only if the user can write a post that could be certified", () => {
  const stalledPosts = [{ from: "user:ben" }];
  const unsigned = { author: "agent:u-ann", progress: { stage: "proposed", signedBy: [] } };
  assertStates([
    [{ stalledPosts, ...AWAITED }, "postsUncertified waitingForMembers", "open"],
    [{ stalledPosts, changedRows: ["a key"] }, "postsChanged postsUncertified", "open"],
    [{ stalledPosts, isEndedByApp: true }, "ended", "closed"],
    [{ stalledPosts, hasNewer: true }, "newerPostsExist", "closed"],
    [{ stalledPosts, rows: [unsigned], members: [ann({ device: "retired" })] }, "", "open"],
  ]);
});

test("while unread pages load, no gap warning is shown and the composer is in `early` mode", () => {
  assertStates([[{ gap: "unread", isLoadingUnread: true }, "", "early"]]);
});

test("gaps that need user action show `olderUnreadPosts` or `newDevice` instead of a waiting notice", () => {
  assertStates([
    [{ gap: "unread" }, "olderUnreadPosts", "open"],
    [{ gap: "hidden", members: [ann({ device: "unaccepted" })] }, "newDevice postsNotShown", "open"],
  ]);
});

test("a terminal state closes the composer and replaces any waiting notice", () => {
  const retired = new ConclaveError("device-retired", "retired");
  const corrupt = new ConclaveError("corrupt", "damaged");
  assertStates([
    [{ ...AWAITED, status: "offline", isEnded: true }, "membersRetired", "closed"],
    [{ ...AWAITED, isEndedByApp: true }, "ended", "closed"],
    [{ status: "offline", warnings: { isReadOnly: true } }, "readOnly", "closed"],
    [{ isEnded: true, isBlocked: true }, "membersRetired blocked", "closed"],
    [ELSEWHERE, "onOtherDevice", "closed"],
    [{ ...ELSEWHERE, isEndedByApp: true }, "ended", "closed"],
    [{ ...AWAITED, status: "retired", failure: retired, isEnded: true }, "deviceRetired", "closed"],
    [{ status: "failed", failure: corrupt, error: corrupt }, "error", "closed"],
  ]);
});

test("the user is not sent to another device for a conversation if that device is retired", () => {
  const onDevices = (...states) => ({
    ...ELSEWHERE,
    members: [
      ann(),
      ann({ agent: "agent:u-ben", user: "user:ben", device: "retired" }),
      ...states.map((device, index) => ann({ agent: `agent:u-ann-${index}`, device })),
    ],
  });
  assertStates([
    [onDevices("retired"), "onRetiredDevice", "closed"],
    [onDevices("ok"), "onOtherDevice", "closed"],
    [onDevices("retired", "ok"), "onOtherDevice", "closed"],
  ]);
});

test("the `membersRetired` notice lists only members whose device is retired", () => {
  const members = [ann(), ann({ agent: "agent:u-ben", user: "user:ben", device: "retired" })];
  assert.deepEqual(selectNotices(factsOf({ members, isEnded: true })), [
    { kind: "membersRetired", members: ["user:ben"] },
  ]);
});

test("the header offers blocking only in an active two-person chat with no pending invitation", () => {
  const members = [ann(), ann({ agent: "agent:u-ben", user: "user:ben" })];
  const offers = (view) => shouldOfferBlock(factsOf({ members, ...view }));
  assert.equal(offers({}), true);
  for (const view of [
    { isBlocked: true },
    { isEnded: true },
    { warnings: { isReadOnly: true } },
    { invitation: { from: "user:ben" } },
    { members: [ann(), ann({ agent: "agent:shop", user: undefined })] },
    { members: [...members, ann({ agent: "agent:u-cem", user: "user:cem" })] },
  ])
    assert.equal(offers(view), false, JSON.stringify(view));
});

const member = (name, fields) => ann({ agent: `agent:u-${name}`, user: `user:${name}`, ...fields });
const GROUP = { members: ["ann", "ben", "cem"].map((name) => member(name)) };

test("a hidden, blocked or muted group says so, and only a muted one can be written in", () => {
  const hidden = { ...GROUP, isHidden: true };
  assertStates([
    [hidden, "groupHidden", "closed"],
    [{ ...hidden, status: "offline", postsNeedingYou: 1 }, "groupHidden", "closed"],
    [{ ...hidden, isFull: true }, "groupHidden storageLimitReached", "closed"],
    [{ ...hidden, isEnded: true }, "membersRetired groupHidden", "closed"],
    [{ ...hidden, status: "retired" }, "deviceRetired groupHidden", "closed"],
    [{ ...hidden, isBlocked: true }, "groupBlocked", "closed"],
    [{ ...GROUP, isMuted: true }, "groupMuted", "open"],
    [{ ...GROUP, isMuted: true, isEnded: true }, "membersRetired", "closed"],
  ]);
});

test("the header offers hiding only for a group that the user has joined and can see", () => {
  const offers = (view) => shouldOfferHide(factsOf({ ...GROUP, rows: [{}], ...view }));
  assert.deepEqual([offers({}), offers({ isEnded: true })], [true, true]);
  for (const view of [
    { members: GROUP.members.slice(1) },
    { rows: [] },
    { invitation: { from: "user:ben" } },
    { isHidden: true },
    { isBlocked: true },
    { warnings: { isReadOnly: true } },
  ])
    assert.equal(offers(view), false, JSON.stringify(view));
});

test("a member's move is shown while no post waits for that member, without replacing other advice", () => {
  const moved = (isAccepted) => member("dan", { movedTo: { agent: "agent:u-phone", user: "user:dan", isAccepted } });
  const members = [...GROUP.members, moved(true)];
  assert.deepEqual(selectNotices(factsOf({ members })), [{ kind: "membersLeftBehind", members: ["user:dan"] }]);
  assertStates([
    [{ members, postsNeedingYou: 1 }, "comeBackOnline membersLeftBehind", "open"],
    [{ members: [...GROUP.members, moved(false)] }, "newDevice", "open"],
    [{ members, isHidden: true }, "groupHidden", "closed"],
  ]);
  const waiting = factsOf({ members: members.with(1, member("ben", { isAwaited: true })), postsNeedingYou: 1 });
  assert.partialDeepStrictEqual(selectNotices(waiting), [
    { kind: "waitingForMembers", members: ["user:ben"], posts: 1 },
    { kind: "membersLeftBehind" },
  ]);
});

test("conversationWarnings() includes only warnings about that conversation and its members", () => {
  const state = {
    connection: {},
    keyChanges: [{ address: "agent:bob" }, { address: "agent:zoe" }],
    quotas: [{ kind: "member-full", address: "agent:zoe", member: "agent:zoe" }],
    conversations: [{ address: "agent:zoe" }],
  };
  assert.deepEqual(
    ["agent:bob", "agent:zoe"].map((address) => conversationWarnings(state, address, "agent:own")),
    [
      { changedKeys: ["agent:bob"], fullMembers: [], isPaused: false, isReadOnly: false },
      {
        changedKeys: ["agent:zoe"],
        fullMembers: ["agent:zoe"],
        isPaused: true,
        isReadOnly: false,
      },
    ],
  );
});

test("an unregistered agent shows `agentsNotFound`, and another user's link shows `noAccess`", () => {
  assertStates([
    [{ unregistered: ["agent:shop"] }, "agentsNotFound", "open"],
    [{ error: new ConclaveError("user-not-in-group", "not yours") }, "noAccess", "closed"],
  ]);
});

test("`membersSwitchedDevice` is hidden when offline, for a stranger or for an unaccepted device", () => {
  const moved = (isAccepted) => ({
    members: [ann({ isAwaited: true, movedTo: { agent: "agent:u-phone", user: "user:ann", isAccepted } })],
  });
  assertStates([
    [moved(true), "waitingForMembers membersSwitchedDevice", "open"],
    [moved(false), "waitingForMembers newDevice", "open"],
    [{ ...moved(true), status: "offline" }, "offline", "open"],
    [{ ...moved(true), invitation: { from: "user:ann" } }, "invitation waitingForMembers", "open"],
  ]);
});

test("the user cannot write after the connection has failed", () => {
  assert.equal(composerMode(factsOf({ status: "failed" })), "closed");
});

test("the user cannot write after the view has failed, unless the error is temporary", () => {
  const modeAfter = (retryable) => composerMode(factsOf({ error: new ConclaveError("unknown", "no", { retryable }) }));
  assert.deepEqual([modeAfter(false), modeAfter(true)], ["closed", "open"]);
});
