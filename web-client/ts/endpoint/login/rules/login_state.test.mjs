// Tests the login's reducer: its rules one by one, and its invariants for every order of its inputs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { admitAction, initialLoginState, reduceLogin, routineDelayMs } from "./login_state.ts";

const DRAFT = "I offer 500";
const PAUSE_MS = 2_000;

/** A tab's state with its surroundings. Each step returns a new one. */
const opened = (status = "confirmed") => ({ state: initialLoginState(status, 0), now: 0, note: undefined });

const input = (what) => (tab) => {
  const now = tab.now + 1;
  const state = reduceLogin(tab.state, typeof what === "function" ? what(tab.state) : what, { now, note: tab.note });
  return { state, now, note: state.note };
};
const pass = (ms) => (tab) => ({ ...tab, now: tab.now + ms });
const answer = (text, age = 0) => input(({ checks }) => ({ kind: "answer", check: checks - age, answer: text }));
const noted = (state) => (tab) => input({ kind: "note" })({ ...tab, note: { state, at: tab.now + 1 } });

const STEPS = {
  pause: pass(PAUSE_MS),
  returned: input({ kind: "returned" }),
  enter: input({ kind: "used", draft: DRAFT }),
  firstKey: input({ kind: "used", draft: "" }),
  card: input({ kind: "card", draft: DRAFT }),
  online: input({ kind: "online" }),
  offline: input({ kind: "offline" }),
  routine: input({ kind: "routine" }),
  overdue: input(({ checks }) => ({ kind: "overdue", check: checks })),
  sameUser: answer("same-user"),
  somebodyElse: answer("somebody-else"),
  unreachable: answer("unreachable"),
  lateOverdue: input(({ checks }) => ({ kind: "overdue", check: checks - 1 })),
  lateSameUser: answer("same-user", 1),
  lateSomebodyElse: answer("somebody-else", 1),
  rejected: input({ kind: "rejected" }),
  leaving: input({ kind: "leaving" }),
  left: input({ kind: "left" }),
  notedSignedIn: noted("signed-in"),
  notedEnded: noted("ended"),
  notedSigningOut: noted("signing-out"),
  notedLogoutFailed: noted("logout-failed"),
  notedSignedOut: noted("signed-out"),
};

const after = (names, tab = opened()) => names.split(" ").reduce((before, name) => STEPS[name](before), tab);

/** Returns the status, and what happens to a post of the draft and to any other action. */
const outcomeOf = ({ state }) => [state.status, admitAction(state, DRAFT), admitAction(state, undefined)].join(" ");

for (const [behaviour, steps, outcome] of [
  ["continuous use starts no check", "enter", "confirmed allow allow"],
  ["only the draft passes the check that sending it has started", "pause enter", "doubted allow wait"],
  ["the click that follows a press changes nothing", "pause enter enter", "doubted allow wait"],
  ["text that is typed after a pause waits", "pause firstKey enter", "doubted wait wait"],
  ["a return holds back the draft too", "returned", "doubted wait wait"],
  ["a click that also focuses the window waits", "pause returned enter", "doubted wait wait"],
  ["a return ends the draft's exemption", "pause enter returned", "doubted wait wait"],
  ["a draft that was typed unchecked waits", "returned unreachable pause enter", "doubted wait wait"],
  ["nothing waits for a routine check", "routine", "confirmed allow allow"],
  ["the draft passes a routine check", "routine pause enter", "doubted allow wait"],
  ["a routine check does not release what waits", "returned routine offline online", "doubted wait wait"],
  ["an answer releases what waits", "returned sameUser", "confirmed allow allow"],
  ["a superseded check releases nothing", "returned returned lateSameUser lateOverdue", "doubted wait wait"],
  ["an unreachable deployment hides nothing", "returned unreachable", "doubted allow allow"],
  ["a stalled check holds nothing back for long", "returned overdue", "doubted allow allow"],
  ["a late answer still counts", "returned overdue sameUser", "confirmed allow allow"],
  ["a failed connection is checked", "offline somebodyElse", "ended refuse refuse"],
  ["a connection settles a doubt", "returned unreachable online sameUser", "confirmed allow allow"],
  ["a connection after the end is checked", "rejected online sameUser", "confirmed allow allow"],
  ["reaching a card starts its check", "pause card", "doubted allow wait"],
  ["a click soon after reaching a card needs no second one", "pause card sameUser enter card", "confirmed allow allow"],
  ["another tab's finding is checked", "notedEnded", "doubted wait wait"],
  ["it is trusted while offline", "notedEnded unreachable", "ended refuse refuse"],
  ["it is trusted if the check stalls", "notedEnded overdue", "ended refuse refuse"],
  ["another tab's sign-in is checked", "rejected notedSignedIn sameUser", "confirmed allow allow"],
  ["another tab's sign-out is followed", "notedSigningOut", "signed-out refuse refuse"],
  ["a tab's own sign-out can still send", "leaving notedSigningOut returned", "leaving allow allow"],
  ["signing out does not release what waits", "returned leaving", "leaving wait wait"],
]) {
  test(`${behaviour}: ${steps}`, () => assert.equal(outcomeOf(after(steps)), outcome));
}

test("an empty field exempts nothing, and spaces around the draft do not matter", () => {
  assert.equal(admitAction(after("pause firstKey").state, ""), "wait");
  assert.equal(admitAction(after("pause enter").state, ` ${DRAFT}\n`), "allow");
  assert.equal(admitAction(after("pause enter").state, "Yes"), "wait");
});

test("a pause lasts two seconds, in either direction of the clock", () => {
  const statusAfter = (ms) => after("enter", pass(ms - 1)(opened())).state.status;
  assert.deepEqual([1_999, 2_000, -2_000].map(statusAfter), ["confirmed", "doubted", "doubted"]);
});

test("a card is checked even during continuous use", () => {
  const busy = [1, 2].reduce((tab) => after("enter", pass(1_500)(tab)), opened());
  assert.equal(outcomeOf(busy), "confirmed allow allow");
  assert.equal(outcomeOf(after("card", busy)), "doubted allow wait");
});

test("an answer does not override an end that another tab has noted during the call", () => {
  const asking = after("rejected routine");
  assert.equal(after("notedEnded sameUser", asking).state.status, "ended");
  assert.equal(after("sameUser", asking).state.status, "confirmed");
});

test("a tab clears another tab's note at its next check, but not in direct response", () => {
  // A tab with another credential would note the end again, and the two would call the deployment in a loop.
  const confirmed = after("notedEnded sameUser");
  assert.deepEqual([confirmed.state.status, confirmed.note.state], ["confirmed", "ended"]);
  assert.equal(after("returned sameUser", confirmed).note.state, "signed-in");
});

test("checks of an ended login back off", () => {
  const delayAfter = (steps) => routineDelayMs(after(steps).state);
  const ended = "returned returned somebodyElse";
  assert.deepEqual(["routine", ended, `${ended} routine somebodyElse`].map(delayAfter), [60_000, 1_000, 2_000]);
});

/**
 * Returns a key that is equal for two tabs that behave alike from now on. The reducer only compares its times with
 * each other and with `PAUSE_MS`, and its numbers of checks with each other.
 */
function keyOf({ state, now }, history) {
  const { status, check, note, usedAt, checkedAt } = state;
  const running = check && [check.cause, check.isOverdue, check.draft, note !== undefined && note.at > check.askedAt];
  const pauses = [usedAt, checkedAt].map((time) => now - time >= PAUSE_MS);
  return JSON.stringify([status, running, note?.state, pauses, history]);
}

/**
 * Returns what an observer of the inputs knows after a step. `denial` is `standing` once somebody else has been named,
 * and `asked` once a check has started after that. `isUnchecked` is set from a return until its check has ended.
 */
function observe({ denial, isUnchecked }, name, before, next) {
  const hasAsked = next.checks > before.checks;
  const isDenied = /somebodyElse|rejected/i.test(name);
  const isCleared = denial === "asked" && name === "sameUser";
  const hasEnded = ["sameUser", "unreachable", "overdue"].includes(name);
  return {
    denial: isDenied ? "standing" : isCleared ? undefined : denial && (hasAsked ? "asked" : denial),
    isUnchecked: name === "returned" && before.status !== "leaving" ? true : isUnchecked && !hasEnded,
  };
}

// Visits every reachable state and tries every input in it, which covers every order of inputs, of any length.
test("in every order of inputs, nothing is sent in a user's name after a check has named another", () => {
  const start = { denial: undefined, isUnchecked: false };
  const queue = ["confirmed", "doubted"].map((status) => ({ tab: opened(status), history: start, path: status }));
  const seen = new Set();
  for (const { tab, history, path } of queue) {
    for (const [name, step] of Object.entries(STEPS)) {
      const next = step(tab);
      const known = observe(history, name, tab.state, next.state);
      const steps = `${path} ${name}`;
      const verdicts = [DRAFT, "Yes", undefined].map((text) => admitAction(next.state, text));
      if (known.denial) assert.deepEqual(verdicts, ["refuse", "refuse", "refuse"], steps);
      if (known.isUnchecked) assert.ok(!verdicts.includes("allow"), steps);
      if (tab.state.status === "signed-out") assert.equal(next.state.status, "signed-out", steps);
      // Only a check in flight holds an action back, so every wait ends.
      if (verdicts.includes("wait")) assert.equal(next.state.check.isOverdue, false, steps);
      // An ended login outlasts a reload, and only `signOut` changes the note of a sign-out.
      if (next.state.status === "ended" && tab.state.status !== "ended") assert.equal(next.note.state, "ended", steps);
      if (/^(signing-out|logout-failed|signed-out)$/.test(tab.note?.state) && !name.startsWith("noted"))
        assert.equal(next.note, tab.note, steps);
      const key = keyOf(next, known);
      if (!seen.has(key)) queue.push({ tab: next, history: known, path: steps });
      seen.add(key);
    }
  }
  assert.equal(new Set(queue.map(({ tab }) => tab.state.status)).size, 5);
});
