/**
 * Decides when an object's alarm opens its agent. An alarm is always set, so no reset can leave the agent asleep for good.
 *
 * | The agent | The next alarm |
 * |---|---|
 * | is open | in seconds; it opens the agent again if the object is reset |
 * | has closed, and a webhook has come since | now |
 * | has closed with work left | after a delay that doubles while the obstacle stays the same |
 * | has closed with nothing left | a day after the last daily one |
 *
 * An approval that expires, or that looks for new devices, moves the alarm of a closed agent forward.
 */
import type { ObjectStorage } from "./storage.js";
/** Why work is left: the endpoint has failed, or the app has failed at the delivery with this `sequence` and at no later one. */
export type Obstacle = "endpoint" | number;
export declare class Schedule {
  #private;
  constructor(storage: ObjectStorage);
  get isDailyWorkDue(): boolean;
  dailyWorkDone(): void;
  /** A webhook has come while the agent is closing or closed. */
  called(): void;
  opening(): void;
  /** An alarm has gone off while the agent is open. */
  stillOpen(): void;
  /** The open agent has finished some work, or has lived for minutes. So the earlier resets were no loop of crashes. */
  provedStable(): void;
  /** A new obstacle gets the first delay. Otherwise a stranger's message that always fails would delay every other retry by a day. */
  closed(obstacle: Obstacle | undefined, approvalsDueAt?: number): void;
}
