/**
 * The asker's rules: one *pass* over one approval (decision 0068). Does no I/O. Start at `Inquiry.steps`.
 *
 * The caller reads the store, takes the steps, and repeats that until none is left. Each step is safe to repeat, and one that others
 * can see follows only from what is stored. So a process may crash at any point.
 */
import type { ApprovalOutcome, DecisionPayload, Party, RequestPayload } from "../content/statement.js";
import type { AgentAddress } from "../types.js";
import { backoffMs, DAY_MS } from "../util/time.js";
import { type Asked, decisionIn, type Due, LATECOMERS_MS, type Line } from "./asked.js";
import type { Checked } from "./check.js";
import { outcomeOf } from "./outcome.js";
import { deadlineOf, timeOf } from "./times.js";

/** A request goes to at most this many devices of each addressee. Only that addressee can use them up. */
export const DEVICES_MAX = 100;

/** The wait after a pass that has failed. It doubles with each further one, up to the daily look. */
const RETRY_MS = { first: 2_000, longest: DAY_MS };

/** An outcome to sign. */
export interface Conclusion {
  readonly outcome: ApprovalOutcome;
  readonly decisions: readonly Checked<DecisionPayload>[];
  readonly at: number;
}

export type Step =
  /** Wait until the conversations are read to their end. */
  | { readonly kind: "catch-up" }
  /** Ask the Registry now about these devices, and store those that are retired as such. */
  | { readonly kind: "check"; readonly lines: readonly Line[] }
  /** Sign the outcome and store it, unless one is stored. */
  | { readonly kind: "end"; readonly conclusion: Conclusion }
  /** Find the addressee's devices, and pass them to {@link Inquiry.found}. */
  | { readonly kind: "look"; readonly addressee: Party }
  | { readonly kind: "list"; readonly line: Line }
  /** Post what the device lacks. The outcome goes first, so that a new device never shows a button that does nothing. */
  | { readonly kind: "tell"; readonly device: AgentAddress; readonly posts: readonly ("outcome" | "request")[] };

/** What the store has now. Read `lines` after `asked`. */
export interface Stored {
  readonly asked: Asked;
  readonly lines: readonly Line[];
}

/** The end of a request that no decision has ended. */
export const withdrawal = (request: Checked<RequestPayload>, at: number): Conclusion => ({
  outcome: at > deadlineOf(request) ? "expired" : "withdrawn",
  decisions: [],
  at,
});

function nameOf(step: Step): string {
  if (step.kind === "check") return `check ${step.lines.map((line) => decisionIn(line)?.hash).join()}`;
  if (step.kind === "look") return `look ${step.addressee}`;
  if (step.kind === "list") return `list ${step.line.device}`;
  return step.kind === "tell" ? `tell ${step.device} ${step.posts.join()}` : step.kind;
}

export class Inquiry {
  /** The addressee whose device has said hello, if that is the cause of this pass. */
  readonly #greeter: Party | undefined;
  /** A pass tries each step once. */
  readonly #tried = new Map<string, "done" | "failed">();
  readonly #found = new Map<Party, readonly AgentAddress[]>();
  /** The last step that was done, if it was a check. */
  #justChecked: string | undefined;

  /** A pass for a hello serves only that addressee, unless the request has ended. Any other pass serves all. */
  constructor(greeter?: Party) {
    this.#greeter = greeter;
  }

  /** The step `look` has its answer. */
  found(addressee: Party, devices: readonly AgentAddress[]): void {
    this.#found.set(addressee, devices);
  }

  took(step: Step, result: "done" | "failed"): void {
    this.#tried.set(nameOf(step), result);
    this.#justChecked = step.kind === "check" && result === "done" ? nameOf(step) : undefined;
  }

  /** Returns the next steps, which can run side by side. An end comes before everything else, so that a click waits for nothing. */
  steps(stored: Stored, isCaughtUp: boolean, now: number): Step[] {
    const ending = stored.asked.ending ? undefined : this.#towardsEnd(stored, isCaughtUp, now);
    if (ending !== undefined) return [ending];
    return this.#spreading(stored, now).filter((step) => !this.#tried.has(nameOf(step)));
  }

  /** After the last step: when the next pass is due, if no post arrives. */
  nextPass({ asked: { request, ending, pass }, lines }: Stored, now: number): Due | undefined {
    // All approvals look for new devices at the same time, so that a sleeping asker wakes once.
    const dailyLook = (Math.floor(now / DAY_MS) + 1) * DAY_MS;
    const expiry = deadlineOf(request) + 1;
    const latest = ending === undefined && now < expiry ? Math.min(dailyLook, expiry) : dailyLook;
    // A device that takes no posts fails every pass. The long wait that it has caused must not hold for another's decision.
    const attempts = lines.some(({ state }) => state.kind === "new") ? 0 : (pass?.attempts ?? 0);
    const retry = { at: Math.min(now + backoffMs(RETRY_MS, attempts + 1), latest), attempts: attempts + 1 };
    // A device that never gets the outcome shows the request as expired by itself.
    const isGivenUp = ending !== undefined && now > Math.max(expiry, timeOf(ending.outcome) + LATECOMERS_MS);
    if ([...this.#tried.values()].includes("failed")) return isGivenUp ? undefined : retry;
    if (ending !== undefined) return undefined;
    return this.#greeter === undefined ? { at: latest, attempts: 0 } : pass;
  }

  #towardsEnd({ asked: { request }, lines }: Stored, isCaughtUp: boolean, now: number): Step | undefined {
    const unlessFailed = (step: Step) => (this.#tried.get(nameOf(step)) === "failed" ? undefined : step);
    if (now > deadlineOf(request)) return unlessFailed({ kind: "end", conclusion: withdrawal(request, now) });
    const decisions = lines.flatMap((line) => decisionIn(line) ?? []).sort((one, other) => timeOf(one) - timeOf(other));
    const due = outcomeOf(request, decisions);
    if (due === undefined || this.#tried.get("end") === "failed") return undefined;
    // A rejection may still wait in a conversation that has not been read.
    if (due.outcome !== "rejected" && !isCaughtUp) return unlessFailed({ kind: "catch-up" });
    const named = lines.filter((line) => due.decisions.some((decision) => decision === decisionIn(line)));
    const check = { kind: "check", lines: named } as const;
    if (this.#justChecked !== nameOf(check)) return unlessFailed(check);
    return { kind: "end", conclusion: { ...due, at: now } };
  }

  #spreading({ asked: { request, ending, pass }, lines }: Stored, now: number): Step[] {
    if (ending === undefined ? now > deadlineOf(request) : (pass ?? this.#greeter) === undefined) return [];
    const { key, to } = request.statement.payload;
    const posts = ending ? (["outcome", "request"] as const) : (["request"] as const);
    return to.flatMap((addressee): Step[] => {
      const hasGreeted = addressee === this.#greeter;
      if (ending === undefined && this.#greeter !== undefined && !hasGreeted) return [];
      // After the end, only a hello causes a lookup. The result must not wait for one.
      const looks = ending === undefined || (hasGreeted && now <= timeOf(ending.outcome) + LATECOMERS_MS);
      const own = lines.filter((line) => line.addressee === addressee);
      const newLines = (this.#found.get(addressee) ?? [])
        .filter((agent) => !own.some(({ device }) => device === agent))
        .slice(0, Math.max(DEVICES_MAX - own.length, 0))
        .map((device): Line => ({ key, id: request.hash, addressee, device, state: { kind: "asked" } }));
      return [
        ...(looks ? [{ kind: "look", addressee } as const] : []),
        ...newLines.map((line) => ({ kind: "list", line }) as const),
        ...own.flatMap(({ device, state }) =>
          state.kind === "retired" ? [] : { kind: "tell" as const, device, posts },
        ),
      ];
    });
  }
}
