/** The public function `approvals`, with which an approver lists received requests. It memoizes one `ApprovalList` for each `from`. */
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { AgentAddress } from "../../rules/types.js";
import { isAgent } from "../../rules/addresses.js";
import { optionCheck } from "../../rules/util/options.js";
import { ApprovalList, type Approvals } from "./list.js";

/** Whose requests to list. */
export interface ApprovalsOptions {
  /**
   * Lists only the requests of these agents, and accepts them. A new device also says hello to each, so that even a sleeping agent
   * sends it the open requests at once. **Without `from`, a new device waits up to a day for them,** and the list has the requests of
   * every agent that is not blocked.
   */
  readonly from?: readonly AgentAddress[] | undefined;
}

const checkOptions = /* @__PURE__ */ optionCheck<ApprovalsOptions>({ from: true });

/** An endpoint's lists, one for each `from`. */
class Lists {
  readonly #endpoint: Endpoint;
  readonly #lists = new Map<string, Approvals>();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  of(from: readonly AgentAddress[] | undefined): Approvals {
    const name = from === undefined ? "all" : [...from].sort().join();
    const list = this.#lists.get(name) ?? new ApprovalList(this.#endpoint, from && new Set(from)).approvals;
    this.#lists.set(name, list);
    return list;
  }
}

/**
 * Returns the requests for approval that this endpoint has got. The same arguments give the same object.
 *
 * @example
 * ```ts
 * const list = approvals(dana, { from: ["agent:shop"] });
 * list.subscribe(() => render(list.get().requests));
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options`, or `unimplemented` in an `AgentObject`, which rejects
 * the requests that it gets.
 */
export function approvals(endpoint: Endpoint, options: ApprovalsOptions = {}): Approvals {
  checkOptions(options);
  if (endpoint.conversationCache !== undefined)
    throw new ConclaveError("unimplemented", "an AgentObject cannot decide approvals, so it has no list of them");
  const { from } = options;
  if (from !== undefined && !(Array.isArray(from) && from.every(isAgent)))
    throw invalidOptions("`from` is not a list of addresses such as `agent:shop`");
  return endpoint.part(Lists).of(from);
}
