/**
 * The state of a user's login in one tab (decision 0065). `reduceLogin` derives it from the browser's note, the
 * deployment's answers and the page's events, and `admitAction` decides from it whether the tab may act in the user's
 * name. Does no I/O.
 */
import { backoffMs } from "../../../rules/util/time.js";
import { isNotedAsGone, isNotedSince, isSignOutNoted, type LoginNote } from "./login_note.js";

/** A pause that is long enough for another person to have taken over the browser. */
const PAUSE_MS = 2_000;

/** How often a visible page checks a login that has not ended. */
const ROUTINE_CHECK_MS = 60_000;

/** The exponential backoff between checks of a login that has ended. */
const ENDED_CHECK_MS = { first: 1_000, longest: 30_000 };

/**
 * - `confirmed`: the deployment has named the user, who has not left the page since;
 * - `doubted`: somebody else may be at the page, and the deployment has not answered yet;
 * - `ended`: the login has ended or belongs to another user, and the same user may sign in again;
 * - `leaving`: this tab is running `signOut`, which still needs the endpoint;
 * - `signed-out`: the user has signed out, and the endpoint must close. This status is final.
 */
export type LoginStatus = "confirmed" | "doubted" | "ended" | "leaving" | "signed-out";

/** A call in flight that asks the deployment who is logged in. */
export interface LoginCheck {
  /** The value of `LoginState.checks` that identifies this check. */
  readonly number: number;
  readonly askedAt: number;
  readonly cause: "routine" | "note" | "page";
  /** Whether the deployment has taken so long that the tab is probably offline. */
  readonly isOverdue: boolean;
  /** The text that the user had typed before the pause that caused this check. Posting it does not wait. */
  readonly draft: string | undefined;
}

export interface LoginState {
  readonly status: LoginStatus;
  readonly check: LoginCheck | undefined;
  /** The number of checks started so far. */
  readonly checks: number;
  /** The value of `checks` when the login last ended. */
  readonly checksBeforeEnd: number;
  /** The note as this tab last saw it, or wants it to be. */
  readonly note: LoginNote | undefined;
  /** When somebody last used the page. */
  readonly usedAt: number;
  /** When the page last caused a check. */
  readonly checkedAt: number;
}

/** What the deployment says about the login. `somebody-else` includes nobody at all. */
export type LoginAnswer = "same-user" | "somebody-else" | "unreachable";

export type LoginInput =
  /** The note may have changed. */
  | { readonly kind: "note" }
  /** The page has been shown, focused or resumed, or its network is back. */
  | { readonly kind: "returned" }
  /** Somebody has used the page, or has reached a card. `draft` is the text that was in the field at that moment. */
  | { readonly kind: "used" | "card"; readonly draft: string | undefined }
  /** The engine has connected, or has failed to. It may use another tab's credential, so this is only a hint. */
  | { readonly kind: "online" | "offline" }
  /** The delay from `routineDelayMs` has passed. */
  | { readonly kind: "routine" }
  | { readonly kind: "overdue"; readonly check: number }
  | { readonly kind: "answer"; readonly check: number; readonly answer: LoginAnswer }
  /** The engine has stopped because its calls carry another user's login. */
  | { readonly kind: "rejected" }
  /** `signOut` has started or finished in this tab. */
  | { readonly kind: "leaving" | "left" };

/** What the reducer is told together with each input. */
export interface LoginFacts {
  /** The time in milliseconds since the epoch. */
  readonly now: number;
  /** The note that is stored now. */
  readonly note: LoginNote | undefined;
}

/** Returns the state of a tab that has just opened, `doubted` if it did so offline. */
export const initialLoginState = (status: "confirmed" | "doubted", now: number): LoginState => ({
  status,
  check: undefined,
  checks: 0,
  checksBeforeEnd: 0,
  note: undefined,
  usedAt: now,
  checkedAt: now,
});

/** Returns whether the user's content must be hidden. */
export const isSignedOut = ({ status }: LoginState): boolean => status === "ended" || status === "signed-out";

/**
 * Returns the next state. The caller must start its `check` if that has a new number, and store its `note` if that is
 * not `facts.note`.
 */
export function reduceLogin(before: LoginState, input: LoginInput, facts: LoginFacts): LoginState {
  const state = followNote(before, facts);
  const { now } = facts;
  if (state.status === "signed-out") return state;
  switch (input.kind) {
    case "note":
      return state;
    case "returned":
      return doubt(state, "page", now);
    case "used":
    case "card": {
      // A card's reply needs no typing, so continuous use of the page does not vouch for it.
      const since = input.kind === "card" ? state.checkedAt : state.usedAt;
      const used = { ...state, usedAt: now };
      if (Math.abs(now - since) < PAUSE_MS) return used;
      // The draft is known to be the user's own only if every check before the pause has confirmed the login.
      return doubt(used, "page", now, state.status === "confirmed" ? input.draft : undefined);
    }
    case "online":
      if (state.status === "ended") return startCheck(state, "routine", now);
      return state.status === "doubted" ? checkIfIdle(state, now) : state;
    case "offline":
      return state.status === "ended" ? state : checkIfIdle(state, now);
    case "routine":
      return checkIfIdle(state, now);
    case "overdue":
      if (state.check?.number !== input.check) return state;
      return trustNote({ ...state, check: { ...state.check, isOverdue: true } }, now);
    case "answer":
      return applyAnswer(state, input.check, input.answer, now);
    case "rejected":
      return end({ ...state, check: undefined }, now);
    case "leaving":
      return state.status === "ended" ? state : { ...state, status: "leaving" };
    case "left":
      return signOut(state);
  }
}

/**
 * Decides whether the tab may act in the user's name now. `typedText` is the text of a post that consists of nothing
 * else. An action waits only until the check is overdue, because writing must work offline.
 */
export function admitAction(state: LoginState, typedText: string | undefined): "allow" | "wait" | "refuse" {
  if (isSignedOut(state)) return "refuse";
  const { check } = state;
  if (check === undefined || check.cause === "routine" || check.isOverdue) return "allow";
  return isCheckedDraft(check, typedText) ? "allow" : "wait";
}

/** Returns whether a post must stay in the outbox until a check has confirmed the login. */
export const mustHoldPost = ({ status, check }: LoginState, typedText: string | undefined): boolean =>
  status === "doubted" && !isCheckedDraft(check, typedText);

/** Returns the period in which the user has stayed signed in, as `OutboxEntry` records it. -1 matches none. */
export const sessionOf = ({ note }: LoginState): number | null =>
  note === undefined ? null : note.state === "signed-in" ? note.at : -1;

function isCheckedDraft(check: LoginCheck | undefined, typedText: string | undefined): boolean {
  const draft = check?.draft?.trim();
  return !!draft && draft === typedText?.trim();
}

/** Returns how long to wait before the next routine check. */
export const routineDelayMs = ({ status, checks, checksBeforeEnd }: LoginState): number =>
  status === "ended" ? backoffMs(ENDED_CHECK_MS, checks - checksBeforeEnd + 1) : ROUTINE_CHECK_MS;

/** Applies what another tab has noted. */
function followNote(before: LoginState, { note, now }: LoginFacts): LoginState {
  const state = { ...before, note };
  const isChanged = note?.state !== before.note?.state || note?.at !== before.note?.at;
  if (!isChanged || state.status === "leaving" || state.status === "signed-out") return state;
  if (isSignOutNoted(note)) return signOut(state);
  // The other tab may have another credential, so ask the deployment whether this tab's login has changed too.
  return isNotedAsGone(note) === (state.status === "ended") ? state : doubt(state, "note", now);
}

function applyAnswer(state: LoginState, number: number, answer: LoginAnswer, now: number): LoginState {
  // Even a superseded check can end the login, after which only a check that starts later can confirm it.
  if (answer === "somebody-else") return end({ ...state, check: undefined }, now);
  const { check, note } = state;
  if (check?.number !== number) return state;
  const answered = { ...state, check: undefined };
  if (state.status === "leaving") return answered;
  // The answer may predate what another tab has noted during the call.
  const isOutdated = isNotedAsGone(note) && isNotedSince(note, check.askedAt + 1, now);
  if (answer === "unreachable" || isOutdated) return trustNote(answered, now);
  // A tab with another credential notes the end again as soon as it is cleared, so a signed-in tab must not clear it in
  // direct response. Its next check does, or the note would lock the user out while offline.
  const keepsNote = note?.state === "signed-in" || (check.cause === "note" && state.status !== "ended");
  return { ...answered, status: "confirmed", note: keepsNote ? note : { state: "signed-in", at: now } };
}

/** Without an answer of its own, a tab trusts another that has found the login ended. */
const trustNote = (state: LoginState, now: number): LoginState =>
  state.note?.state === "ended" ? end(state, now) : state;

function end(state: LoginState, now: number): LoginState {
  if (state.status === "leaving") return signOut(state);
  if (state.status === "ended") return state;
  const note: LoginNote | undefined = isNotedAsGone(state.note) ? state.note : { state: "ended", at: now };
  return { ...state, status: "ended", note, checksBeforeEnd: state.checks };
}

const signOut = (state: LoginState): LoginState => ({ ...state, status: "signed-out", check: undefined });

/** Starts a check for which actions wait. */
function doubt(state: LoginState, cause: "note" | "page", now: number, draft?: string): LoginState {
  const status = state.status === "confirmed" ? "doubted" : state.status;
  return startCheck({ ...state, status, checkedAt: cause === "page" ? now : state.checkedAt }, cause, now, draft);
}

const checkIfIdle = (state: LoginState, now: number): LoginState =>
  state.check?.isOverdue === false ? state : startCheck(state, "routine", now);

/** Starts a check that supersedes any other, unless the tab is signing out. */
function startCheck(state: LoginState, cause: LoginCheck["cause"], now: number, draft?: string): LoginState {
  if (state.status === "leaving") return state;
  const number = state.checks + 1;
  return { ...state, checks: number, check: { number, askedAt: now, cause, isOverdue: false, draft } };
}
