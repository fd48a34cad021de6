/**
 * A subclass from another package, such as `ApprovalAgent`, has work of its own for which the agent must wake, stay open and erase.
 * This file is all that it and `AgentObject` know of each other. Start at `AgentExtension`.
 *
 * What the subclass adds is its *extension*, and an object has one. An *opening* is the time from waking to sleeping. The two members that
 * connect object and extension have symbols as names, so no method of an app can collide with them.
 */
import type { Endpoint, ObjectStorage } from "../../endpoint/index.js";
import type { Fields } from "../../rules/log/line.js";
import type { AgentAddress, Message, UserAddress } from "../../rules/types.js";
import type { RunExclusive } from "../serve/server.js";
import type { MessageHandler } from "../serve/types.js";
import type { ReplyBudget } from "./reply_budget.js";
import type { Erased, Erasure } from "./rules/erasure.js";

/** Names the member of an `AgentObject` that has its {@link AgentHost}. */
export const AGENT_HOST: unique symbol = /* @__PURE__ */ Symbol.for("conclave.agent-host");

/** Names the member of an `AgentObject` that a subclass overrides with its {@link AgentExtension}. */
export const AGENT_EXTENSION: unique symbol = /* @__PURE__ */ Symbol.for("conclave.agent-extension");

/** What an `AgentObject` does for its extension. `Open` is the result of {@link AgentExtension.open}. */
export interface AgentHost<Open> {
  readonly storage: ObjectStorage;
  /** Opens the agent if it sleeps, and keeps it open until `action` ends. */
  use<T>(action: (open: Open) => Promise<T>): Promise<T>;
  /** Resolves with the agent that has opened last. It opens the agent only if that is needed to upgrade the object. */
  agent(): Promise<AgentAddress | undefined>;
  /** Calls the app's `options`, and does not open the agent. */
  options(): Promise<{ readonly newDevices?: string }>;
  /** Erases a part of what the object has of a user, with {@link OpenExtension.erase}. Call it until it is done. */
  erase(erasure: Erasure): Promise<Erased>;
  /** Passes an error to the app's `onError`. Never throws. */
  readonly report: (error: unknown, ids?: Fields) => void;
}

/** What a subclass adds to an `AgentObject`. It lives as long as the object, also while the agent sleeps. */
export interface AgentExtension {
  /** Builds the parts for one opening of the agent, and starts none. If it rejects, the opening fails before any message is handled. */
  open(opening: Opening): Promise<OpenExtension>;
  /** When {@link AgentExtension.runDue} has work, in milliseconds since the epoch. The object sets its alarm for that time. */
  dueAt(): number;
  /** Begins the due work that needs no endpoint. Called at each alarm, and every few seconds while the agent is open. */
  runDue(): void;
  /** Its own fields in the answer to the operator's check. It must not open the agent. */
  health(): object;
}

/** An endpoint that has just opened, and what belongs to it. */
export interface Opening {
  readonly endpoint: Endpoint;
  /** The agents that this one succeeds. */
  readonly former: readonly AgentAddress[];
  /** Whether the object was last opened by a release that had no successors. It stays so until an opening succeeds. */
  readonly isUpgrade: boolean;
  readonly budget: ReplyBudget;
  /** The mutex around the app's handlers. */
  readonly runExclusive: RunExclusive;
}

/** An extension during one opening of the agent. Times are in milliseconds since the epoch, and `Infinity` means never. */
export interface OpenExtension {
  /** Starts its loops. They must end when the endpoint closes. */
  start(): void;
  /** Returns the handler for a message that the extension answers in place of the app. */
  handlerFor(message: Message): MessageHandler | undefined;
  readonly queue: WorkQueue;
  readonly upkeep: SlicedJob;
  /** Since when it has been waiting for somebody's post. The agent then looks for lost webhooks hourly, and otherwise daily. */
  waitingSince(): Promise<number>;
  /** One step of an erasure. It erases the extension's own data, and calls `eraseRest` for that of the `AgentObject`. */
  erase(erasure: Erasure, eraseRest: (share: ErasureShare) => Promise<Erased>): Promise<Erased>;
}

/** Work that the agent finishes before it closes. */
export interface WorkQueue {
  /** Resolves when no work is due. */
  handleAll(): Promise<void>;
  /** Resolves when work may have arrived since `handleAll` last read the queue. */
  arrival(): Promise<void>;
  /** When the agent must open again if no post arrives. */
  dueAt(): Promise<number>;
}

/** Background work in short time slices, because each alarm has limited CPU time. */
export interface SlicedJob {
  /** When the next slice is due. */
  dueAt(): number;
  /** Does the next slice of the work. */
  slice(): Promise<void>;
}

/** What an `AgentObject` asks of its extension while it erases a user. */
export interface ErasureShare {
  /** Deletes the posts that wait for the user, or for one of her devices. */
  clear(to: UserAddress | AgentAddress): Promise<void>;
  /** Whether the extension has a record of the user, which shows that her id is not mistyped. */
  knowsUser(): boolean;
}
