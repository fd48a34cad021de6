/**
 * Nobody watches an object's endpoint, so a limit could stop its agent unnoticed. This file turns the events about limits into errors for
 * its `onError`. Does no I/O.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { EndpointEvent } from "../../rules/events.js";

/** A shorter wait at a rate limit only spreads a burst. */
const WAIT_MS_MIN = 5_000;

/** Strangers can cause events without end. */
const REPORTS_MAX = 100;

const reached = (message: string) => new ConclaveError("resource-exhausted", message, { retryable: true });

function errorOf(event: EndpointEvent, now: number): ConclaveError | undefined {
  if (event.kind === "limit" && (event.retryAt ?? 0) - now >= WAIT_MS_MIN)
    return reached(`the agent waits, because the deployment refuses it at the limit ${event.category}`);
  if (event.kind === "quota" && event.usedUpBy !== null)
    return reached(`${event.address} is not read, because ${event.usedUpBy} has used up its quota: call \`accept\``);
  if (event.kind === "member-full" && event.isFull)
    return reached(`${event.member} does not read ${event.address}, because a storage quota is used up`);
  if (event.kind === "invitation" && event.isWaiting)
    return reached(`the invitation of ${event.from} waits: call \`accept\`, or raise the strangers' quota`);
  if (event.kind === "storage" && event.pressure === "full")
    return new ConclaveError("quota-exceeded", "the store is full");
  return undefined;
}

/** Reports each limit once. The agent makes a new instance each time it wakes. */
export class LimitReports {
  readonly #reported = new Set<string>();
  readonly #admitsAll: boolean;

  /** Only an agent that `admitsAll` lets an invitation wait for lack of room. At any other, it waits for the app's choice. */
  constructor(admitsAll: boolean) {
    this.#admitsAll = admitsAll;
  }

  /** Returns the error that an event stands for, unless it was returned before. */
  take(event: EndpointEvent, now: number): ConclaveError | undefined {
    if (event.kind === "invitation" && !this.#admitsAll) return undefined;
    const error = errorOf(event, now);
    if (error === undefined || this.#reported.has(error.message)) return undefined;
    // A limit of the whole agent must be reported also after a flood of invitations.
    if ("address" in event && this.#reported.size >= REPORTS_MAX) return undefined;
    this.#reported.add(error.message);
    return error;
  }
}
