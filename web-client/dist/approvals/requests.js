/**
 * The rules of a person's device: what state each request of one asker is in (decision 0068). Does no I/O.
 *
 * A request that is only announced is shown too, and can be decided: the decision names its `hash`, so it fits no other text.
 */
import { readContent } from "../content/read.js";
import { readDecision, readOutcome, readRequest } from "./format.js";
export class Requests {
  #asker;
  /** By the request's `hash`, in the order of the conversation. The asker's share of the store limits their number. */
  #certified = new Map();
  #read = 0;
  constructor(asker) {
    this.#asker = asker;
  }
  /** The number of certified posts that were added. */
  get read() {
    return this.#read;
  }
  /** Takes the next certified post of the direct conversation with the asker. */
  add(post) {
    this.#read += 1;
    this.#apply(this.#certified, post, true);
  }
  /** Returns the requests, oldest first. `unfinished` has the conversation's uncertified posts; some may have been added since. */
  view(unfinished, now) {
    const all = new Map(this.#certified);
    // Twice, because a reply can be met before its request, and a post that was applied changes nothing.
    for (const post of [...unfinished, ...unfinished]) this.#apply(all, post, false);
    return [...all.values()].flatMap((posts) => {
      // A request that was closed before it came means nothing without its outcome.
      const isBare = posts.request.expiresAt <= posts.request.at && posts.outcome === undefined;
      return isBare ? [] : [{ ...posts, state: stateOf(posts, now) }];
    });
  }
  /** Of several decisions or outcomes, the first stays. */
  #apply(all, { hash, postId, author, content }, isCertified) {
    const place = { hash, postId, author, isCertified };
    const { question, response, note } = readContent(content);
    const isTheirs = author === this.#asker;
    const request = isTheirs && question ? readRequest(content) : undefined;
    if (request !== undefined && !all.has(hash)) all.set(hash, { request: { ...request, ...place } });
    const decision = !isTheirs && response ? readDecision(content) : undefined;
    const outcome = isTheirs && note ? readOutcome(content) : undefined;
    const posts = all.get((decision ?? outcome)?.request ?? "");
    if (posts === undefined) return;
    if (decision !== undefined) all.set(decision.request, { decision: { ...decision, ...place }, ...posts });
    // This device knows its own decision better than the asker does.
    const isFalse = outcome?.decision === posts.decision?.hash && outcome?.outcome !== posts.decision?.outcome;
    if (outcome !== undefined && !isFalse) all.set(outcome.request, { outcome: { ...outcome, ...place }, ...posts });
  }
}
function stateOf({ request, decision, outcome }, now) {
  const counted = decision !== undefined && outcome?.decision === decision.hash;
  const undecided = now < request.expiresAt ? "open" : "expired";
  return {
    // The asker may have counted a decision just before the deadline, so only the asker can say that it was late.
    status: outcome?.outcome ?? (decision ? "deciding" : undecided),
    decision: decision?.outcome,
    decidedOn: counted ? "this-device" : outcome?.decision ? "other-device" : undefined,
    isTooLate: decision !== undefined && outcome !== undefined && !counted,
    hasReceipt: counted && request.isCertified && decision.isCertified && outcome.isCertified,
  };
}
