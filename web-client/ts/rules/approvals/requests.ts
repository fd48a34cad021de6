/**
 * The rules of a person's device: what state each request of one asker is in (decision 0068). Does no I/O.
 *
 * A request that is only announced is shown too, and can be decided: the decision names its `hash`, so it fits no other text.
 */
import { type ApprovalOutcome, readContent } from "../content/read.js";
import type { AgentAddress, Post } from "../types.js";
import {
  type Decision,
  type Outcome,
  readDecision,
  readOutcome,
  readRequest,
  type Request,
  type Verdict,
} from "./format.js";

/**
 * - `deciding`: this device has decided, and waits for the asker.
 * - `unknown`: this device was retired before it learned the outcome. It can no longer decide, and is told nothing more.
 * - The last three are the end.
 */
export type ApprovalStatus = "open" | "deciding" | "unknown" | ApprovalOutcome;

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
type Said<Fields> = Fields & Pick<Post, "hash" | "postId" | "author"> & { readonly isCertified: boolean };

/** The posts of one request. */
interface Posts {
  readonly request: Said<Request>;
  readonly decision: Said<Decision> | undefined;
  readonly outcome: Said<Outcome> | undefined;
}

export type RequestView = Posts & { readonly state: ApprovalState };

/**
 * The posts of one conversation, each under the `hash` of its request. A dishonest asker chooses the order in which they are certified,
 * so a decision is kept even if its request comes later.
 */
class Found {
  /** In the order of the conversation. */
  readonly requests: Map<string, Said<Request>>;
  readonly decisions: Map<string, Said<Decision>>;
  readonly outcomes: Map<string, Said<Outcome>>;

  constructor(earlier?: Found) {
    this.requests = new Map(earlier?.requests);
    this.decisions = new Map(earlier?.decisions);
    this.outcomes = new Map(earlier?.outcomes);
  }

  /** Of several decisions or outcomes, the first stays. */
  add({ hash, postId, author, content }: Post, isTheirs: boolean, isCertified: boolean): void {
    const keep = <Fields>(all: Map<string, Said<Fields>>, request: string, fields: Fields): void => {
      if (!all.has(request)) all.set(request, { ...fields, hash, postId, author, isCertified });
    };
    const { question, response, signal } = readContent(content);
    const request = isTheirs && question ? readRequest(content) : undefined;
    const decision = !isTheirs && response ? readDecision(content) : undefined;
    const outcome = isTheirs && signal ? readOutcome(content) : undefined;
    if (request !== undefined) keep(this.requests, hash, request);
    if (decision !== undefined) keep(this.decisions, decision.request, decision);
    if (outcome !== undefined) keep(this.outcomes, outcome.request, outcome);
  }

  postsOf(request: Said<Request>): Posts {
    const [decision, outcome] = [this.decisions.get(request.hash), this.outcomes.get(request.hash)];
    // This device knows its own decision better than the asker does.
    const isFalse = outcome?.decision === decision?.hash && outcome?.outcome !== decision?.outcome;
    return { request, decision, outcome: isFalse ? undefined : outcome };
  }
}

export class Requests {
  readonly #asker: AgentAddress;
  /** The asker's share of the store limits their number. */
  readonly #certified = new Found();
  #read = 0;

  constructor(asker: AgentAddress) {
    this.#asker = asker;
  }

  /** The number of certified posts that were added. */
  get read(): number {
    return this.#read;
  }

  /** Takes the next certified post of the direct conversation with the asker. */
  add(post: Post): void {
    this.#read += 1;
    this.#certified.add(post, post.author === this.#asker, true);
  }

  /**
   * Returns the requests, oldest first. `unfinished` has the conversation's uncertified posts; some may have been added since.
   * `isRetired` is about this device.
   */
  view(unfinished: readonly Post[], now: number, isRetired: boolean): RequestView[] {
    const all = new Found(this.#certified);
    for (const post of unfinished) all.add(post, post.author === this.#asker, false);
    return [...all.requests.values()].flatMap((request) => {
      const posts = all.postsOf(request);
      // A request that was closed before it came means nothing without its outcome.
      const isBare = request.expiresAt <= request.at && posts.outcome === undefined;
      return isBare ? [] : [{ ...posts, state: stateOf(posts, now, isRetired) }];
    });
  }
}

function stateOf({ request, decision, outcome }: Posts, now: number, isRetired: boolean): ApprovalState {
  const counted = decision !== undefined && outcome?.decision === decision.hash;
  const undecided = now < request.expiresAt ? "open" : "expired";
  return {
    // The asker may have counted a decision just before the deadline, so only the asker can say that it was late.
    status: outcome?.outcome ?? (isRetired ? "unknown" : decision ? "deciding" : undecided),
    decision: decision?.outcome,
    decidedOn: counted ? "this-device" : outcome?.decision ? "other-device" : undefined,
    isTooLate: decision !== undefined && outcome !== undefined && !counted,
    hasReceipt: counted && request.isCertified && decision.isCertified && outcome.isCertified,
  };
}
