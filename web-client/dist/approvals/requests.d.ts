/**
 * The rules of a person's device: what state each request of one asker is in (decision 0068). Does no I/O.
 *
 * A request that is only announced is shown too, and can be decided: the decision names its `hash`, so it fits no other text.
 */
import { type ApprovalOutcome } from "../content/read.js";
import type { AgentAddress, Post } from "../types.js";
import { type Decision, type Outcome, type Request, type Verdict } from "./format.js";
/** `deciding`: this device has decided, and waits for the asker. The last three are the end. */
export type ApprovalStatus = "open" | "deciding" | ApprovalOutcome;
/** Where a request stands, as one device sees it. */
export interface ApprovalState {
  /** An outcome is the asker's word. A request that this device has not decided is also `expired` by its own clock. */
  readonly status: ApprovalStatus;
  /** What this device has decided. */
  readonly decision: Verdict | undefined;
  /** Where the decision that counted was made. */
  readonly decidedOn: "this-device" | "other-device" | undefined;
  /** Whether this device has decided, and that did not count: another device was first, or the request had expired. */
  readonly isTooLate: boolean;
  /** Whether this device can make the receipt: its decision has counted, and the outcome is certified. */
  readonly hasReceipt: boolean;
}
/** What a post says, and where it is. */
type Said<Fields> = Fields &
  Pick<Post, "hash" | "postId" | "author"> & {
    readonly isCertified: boolean;
  };
/** The posts of one request. */
interface Posts {
  readonly request: Said<Request>;
  readonly decision?: Said<Decision>;
  readonly outcome?: Said<Outcome>;
}
export type RequestView = Posts & {
  readonly state: ApprovalState;
};
export declare class Requests {
  #private;
  constructor(asker: AgentAddress);
  /** The number of certified posts that were added. */
  get read(): number;
  /** Takes the next certified post of the direct conversation with the asker. */
  add(post: Post): void;
  /** Returns the requests, oldest first. `unfinished` has the conversation's uncertified posts; some may have been added since. */
  view(unfinished: readonly Post[], now: number): RequestView[];
}
export {};
