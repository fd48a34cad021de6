/**
 * The asker's rules for one approval (decision 0068). Does no I/O: it takes facts, and `Inquiry.steps` returns what to do.
 *
 * Any number of processes may follow one approval, and each may crash at any time. So every step is safe to repeat, and a step that
 * others can see follows only from what is stored.
 */
import { isUser } from "../users/principal.js";
import type { ApprovalOutcome, FilePart, PostSignal } from "../content/read.js";
import type { AgentAddress, JsonValue, UserAddress } from "../types.js";
import type { Verdict } from "./format.js";

/** How long a decision may stay uncertified before the asker posts "received". Its push wakes the device. */
export const RECEIVED_AFTER_MS = 5_000;

/** For this long after the end, a new device still gets the request, with its outcome. */
export const LATECOMERS_MS = 600_000;

/** A request goes to at most this many devices. Only its user can use them up. */
export const DEVICES_MAX = 100;

/** The shortest time between two looks for new devices. */
const LOOK_MS_MIN = 2_000;

/** What the first call with a key has asked. Times are in milliseconds since the epoch. */
export interface Terms {
  readonly to: AgentAddress | UserAddress;
  readonly key: string;
  readonly text: string;
  readonly input?: JsonValue | undefined;
  readonly files: readonly FilePart[];
  readonly askedAt: number;
  readonly expiresAt: number;
}

/** A device's first certified decision. */
export interface CertifiedDecision {
  readonly outcome: Verdict;
  readonly reason?: string | undefined;
  readonly hash: string;
  readonly postId: string;
}

/** How an approval has ended. */
export interface Choice {
  readonly outcome: ApprovalOutcome;
  readonly at: number;
  /** Absent if the request has expired. */
  readonly decision?: CertifiedDecision & { readonly device: AgentAddress };
}

/** What the store has of an approval. Only {@link changed} changes it. */
export interface StoredApproval extends Terms {
  /** A device is listed before it is asked. So its decision is read even if the Registry no longer names it. */
  readonly devices: readonly AgentAddress[];
  readonly choice?: Choice;
}

/** What the conversation with one device has. */
export interface Line {
  /** Whether the request is recorded. */
  readonly isAsked: boolean;
  /** The request's `hash`. It is known a moment after the request is recorded. */
  readonly request: string | undefined;
  readonly decision: CertifiedDecision | undefined;
  /** Whether the device has announced a decision that is not certified. */
  readonly isDeciding: boolean;
}

/** A step that changes what is stored. */
export type Change =
  { readonly kind: "list"; readonly device: AgentAddress } | { readonly kind: "choose"; readonly choice: Choice };

export type Step =
  | Change
  /** Ask the Registry now whether the device is retired. */
  | { readonly kind: "check"; readonly device: AgentAddress }
  /** Post the request. Nobody can decide it if `deadline` is not after `at`. */
  | { readonly kind: "ask"; readonly device: AgentAddress; readonly deadline: number; readonly at: number }
  | { readonly kind: "signal"; readonly device: AgentAddress; readonly signal: PostSignal };

/** Applies a change. The caller reads and writes in one atomic step, so the first choice stays for ever. */
export function changed(stored: StoredApproval, change: Change): StoredApproval {
  if (change.kind === "choose") return { ...stored, choice: stored.choice ?? change.choice };
  return { ...stored, devices: [...new Set([...stored.devices, change.device])].slice(0, DEVICES_MAX) };
}

/** What this process knows of one device. */
class Device {
  line: Line | undefined;
  /** When the announced decision, and the certified one, were first read. */
  decidingSince: number | undefined;
  decidedSince: number | undefined;
  /** `confirmed` by a lookup that began after its decision was read. `retired` is final. */
  standing: "unchecked" | "confirmed" | "retired" = "unchecked";
  readonly signals = new Set<PostSignal["kind"]>();
}

export class Inquiry {
  #stored: StoredApproval;
  #recipients: readonly AgentAddress[] = [];
  #knockedAt = 0;
  readonly #devices = new Map<AgentAddress, Device>();

  constructor(stored: StoredApproval) {
    this.#stored = stored;
  }

  get stored(): StoredApproval {
    return this.#stored;
  }

  /** The store has this now. */
  loaded(stored: StoredApproval): void {
    this.#stored = stored;
  }

  /** A lookup of any age names the devices that get new posts, and the retired ones. */
  lookedUp(recipients: readonly AgentAddress[], retired: readonly AgentAddress[]): void {
    this.#recipients = recipients;
    for (const agent of retired) if (this.#stored.devices.includes(agent)) this.#device(agent).standing = "retired";
  }

  /** The conversation with a listed device was read. Pass the same `now` for all conversations of one reading. */
  read(agent: AgentAddress, line: Line, now: number): void {
    const device = this.#device(agent);
    device.line = line;
    device.decidingSince = line.isDeciding ? (device.decidingSince ?? now) : undefined;
    if (line.decision !== undefined) device.decidedSince ??= now;
  }

  /** The step `check` has its answer. A device that may not decide for another reason counts as retired. */
  checked(agent: AgentAddress, isRetired: boolean): void {
    this.#device(agent).standing = isRetired ? "retired" : "confirmed";
  }

  /** The step `signal` is done. */
  noted(agent: AgentAddress, { kind }: PostSignal): void {
    this.#device(agent).signals.add(kind);
  }

  /** A device of the user that is not listed has said hello. */
  knocked(now: number): void {
    this.#knockedAt = now;
  }

  /** Returns the steps that are due. They can run in any order, and any of them may fail. */
  steps(now: number): Step[] {
    const { choice, expiresAt } = this.#stored;
    if (choice !== undefined) {
      const isRecent = now < choice.at + LATECOMERS_MS;
      return [...(isRecent ? this.#requests(choice.at, Math.max(now, choice.at)) : []), ...this.#outcomes(choice)];
    }
    if (now >= expiresAt) return [{ kind: "choose", choice: { outcome: "expired", at: expiresAt } }];
    const [first] = this.#decisions();
    if (first?.standing === "confirmed")
      return [{ kind: "choose", choice: { outcome: first.decision.outcome, at: now, decision: first.decision } }];
    if (first !== undefined) return [{ kind: "check", device: first.decision.device }];
    return [...this.#requests(expiresAt, now), ...this.#acknowledgments(now)];
  }

  /** The devices that have the request and are not retired. */
  asked(): AgentAddress[] {
    return this.#asked().map(({ agent }) => agent);
  }

  /** The choice, unless some outcome must wait for the `hash` of its request. */
  result(): Choice | undefined {
    return this.#asked().every(({ line }) => line.request !== undefined) ? this.#stored.choice : undefined;
  }

  /** Whether nothing is left to do. An outcome that cannot be posted is given up with the latecomers. */
  isOver(now: number): boolean {
    const choice = this.result();
    if (choice === undefined) return false;
    return now >= choice.at + LATECOMERS_MS || (!this.#isToUser() && this.#outcomes(choice).length === 0);
  }

  /** The time between two looks for new devices: a quarter of the time since the last news, and at most `longestMs`. */
  lookEveryMs(now: number, longestMs: number): number {
    const { askedAt, choice } = this.#stored;
    const quietMs = now - Math.max(askedAt, choice?.at ?? 0, this.#knockedAt);
    return Math.min(Math.max(quietMs / 4, LOOK_MS_MIN), longestMs);
  }

  /** When to look again if no post arrives. A step that is still due has failed, and is tried again at the next look. */
  dueAt(now: number, longestMs: number): number {
    const { choice, expiresAt } = this.#stored;
    const looks = this.#isToUser() || choice !== undefined || this.#asked().length === 0 || this.steps(now).length > 0;
    const times = [
      looks ? now + this.lookEveryMs(now, longestMs) : expiresAt,
      choice === undefined ? expiresAt : Infinity,
      ...(choice === undefined ? this.#deciding().map(({ dueAt }) => dueAt) : []).filter((time) => time > now),
    ];
    return Math.min(...times);
  }

  #isToUser(): boolean {
    return isUser(this.#stored.to);
  }

  #device(agent: AgentAddress): Device {
    const device = this.#devices.get(agent) ?? new Device();
    this.#devices.set(agent, device);
    return device;
  }

  #asked() {
    return [...this.#devices].flatMap(([agent, device]) =>
      device.line?.isAsked && device.standing !== "retired" ? [{ ...device, agent, line: device.line }] : [],
    );
  }

  /** In the order in which they were read. Conversations have no common order, so in one reading a rejection comes first. */
  #decisions() {
    const rank = ({ outcome }: CertifiedDecision): number => (outcome === "rejected" ? 0 : 1);
    return this.#asked()
      .flatMap(({ agent, line: { decision }, decidedSince = 0, standing }) =>
        decision ? [{ decision: { ...decision, device: agent }, decidedSince, standing }] : [],
      )
      .sort((one, other) => one.decidedSince - other.decidedSince || rank(one.decision) - rank(other.decision));
  }

  /** The announced decisions that have had no "received". */
  #deciding() {
    return this.#asked().flatMap(({ agent, line: { request }, decidingSince, signals }) =>
      request !== undefined && decidingSince !== undefined && !signals.has("received")
        ? [{ agent, request, dueAt: decidingSince + RECEIVED_AFTER_MS }]
        : [],
    );
  }

  #requests(deadline: number, at: number): Step[] {
    const { devices } = this.#stored;
    return this.#recipients.flatMap((device): Step[] => {
      if (!devices.includes(device)) return devices.length < DEVICES_MAX ? [{ kind: "list", device }] : [];
      const { line, standing } = this.#device(device);
      return line?.isAsked === false && standing !== "retired" ? [{ kind: "ask", device, deadline, at }] : [];
    });
  }

  #acknowledgments(now: number): Step[] {
    return this.#deciding()
      .filter(({ dueAt }) => dueAt <= now)
      .map(({ agent, request }) => ({
        kind: "signal",
        device: agent,
        signal: { kind: "received", question: request },
      }));
  }

  #outcomes({ outcome, decision }: Choice): Step[] {
    return this.#asked().flatMap(({ agent, line: { request }, signals }): Step[] => {
      if (request === undefined || signals.has("outcome")) return [];
      const signal = { kind: "outcome", question: request, outcome, decision: decision?.hash ?? null } as const;
      return [{ kind: "signal", device: agent, signal }];
    });
  }
}
