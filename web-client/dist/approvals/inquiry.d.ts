/**
 * The asker's rules for one approval (decision 0068). Does no I/O: it takes facts, and `Inquiry.steps` returns what to do.
 *
 * Any number of processes may follow one approval, and each may crash at any time. So every step is safe to repeat, and a step that
 * others can see follows only from what is stored.
 */
import type { ApprovalOutcome, FilePart, PostNote } from "../content/read.js";
import type { AgentAddress, JsonValue, UserAddress } from "../types.js";
import type { Verdict } from "./format.js";
/** How long a decision may stay uncertified before the asker posts "received". Its push wakes the device. */
export declare const RECEIVED_AFTER_MS = 5000;
/** For this long after the end, a new device still gets the request, with its outcome. */
export declare const LATECOMERS_MS = 600000;
/** A request goes to at most this many devices. Only its user can use them up. */
export declare const DEVICES_MAX = 100;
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
  readonly decision?: CertifiedDecision & {
    readonly device: AgentAddress;
  };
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
  | {
      readonly kind: "list";
      readonly device: AgentAddress;
    }
  | {
      readonly kind: "choose";
      readonly choice: Choice;
    };
export type Step =
  | Change
  /** Ask the Registry now whether the device is retired. */
  | {
      readonly kind: "check";
      readonly device: AgentAddress;
    }
  /** Post the request. Nobody can decide it if `deadline` is not after `at`. */
  | {
      readonly kind: "ask";
      readonly device: AgentAddress;
      readonly deadline: number;
      readonly at: number;
    }
  | {
      readonly kind: "note";
      readonly device: AgentAddress;
      readonly note: PostNote;
    };
/** Applies a change. The caller reads and writes in one atomic step, so the first choice stays for ever. */
export declare function changed(stored: StoredApproval, change: Change): StoredApproval;
export declare class Inquiry {
  #private;
  constructor(stored: StoredApproval);
  get stored(): StoredApproval;
  /** The store has this now. */
  loaded(stored: StoredApproval): void;
  /** A lookup of any age names the devices that get new posts, and the retired ones. */
  lookedUp(recipients: readonly AgentAddress[], retired: readonly AgentAddress[]): void;
  /** The conversation with a listed device was read. Pass the same `now` for all conversations of one reading. */
  read(agent: AgentAddress, line: Line, now: number): void;
  /** The step `check` has its answer. */
  checked(agent: AgentAddress, isRetired: boolean): void;
  /** The step `note` is done. */
  noted(agent: AgentAddress, { kind }: PostNote): void;
  /** A device of the user that is not listed has said hello. */
  knocked(now: number): void;
  /** Returns the steps that are due. They can run in any order, and any of them may fail. */
  steps(now: number): Step[];
  /** The devices that have the request and are not retired. */
  asked(): AgentAddress[];
  /** The choice, unless some outcome must wait for the `hash` of its request. */
  result(): Choice | undefined;
  /** Whether nothing is left to do. An outcome that cannot be posted is given up with the latecomers. */
  isOver(now: number): boolean;
  /** The time between two looks for new devices: a quarter of the time since the last news, and at most `longestMs`. */
  lookEveryMs(now: number, longestMs: number): number;
  /** When to look again if no post arrives. A step that is still due has failed, and is tried again at the next look. */
  dueAt(now: number, longestMs: number): number;
}
