/** Tells the owner which of the deployment's limits the endpoint's calls wait for. Does no I/O. */
import type { LimitEvent } from "../events.js";
/** The calls that wait for a limit. Any object can stand for a call. */
export declare class LimitWaits {
  #private;
  constructor(report: (event: LimitEvent) => void);
  /** Notes that the deployment has refused a call, which now waits for `delayMs`. */
  begin(call: object, category: string, delayMs: number): void;
  /** Notes that a call has ended, whether or not it has waited. */
  end(call: object): void;
}
