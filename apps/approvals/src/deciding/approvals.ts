/**
 * A person who approves needs to see what she is asked. The public function `approvals` checks its options, and returns the list of her
 * requests.
 */
import { type AgentAddress, ConclaveError, type Endpoint } from "@conclave/client";
import { invalidOptions, isAgent, optionCheck, partsOf } from "@conclave/client/extension";
import { approvalPartsOf } from "../parts.js";
import type { Approvals } from "./list.js";

/** Whose requests to list. */
export interface ApprovalsOptions {
  /**
   * Lists only the requests of these agents, and accepts them. A new device also says hello to each, so that even a sleeping agent
   * sends it the open requests at once. **Without `from`, a new device waits up to a day for them,** and the list has the requests of
   * every agent that is not blocked.
   */
  readonly from?: readonly AgentAddress[] | undefined;
  /**
   * The former names of the agents in `from`. Their approvals are listed if this device has them, or gets them from `history`. Their
   * posts no longer count, and their open requests are `unknown`.
   */
  readonly formerly?: readonly AgentAddress[] | undefined;
  /**
   * The address at which `routeApprovals` serves the user's ended approvals, usually `/conclave/approvals/mine`. So a new device gets
   * them too, with their files and their receipts' dates. The device verifies each, and needs `from` for that.
   *
   * The call has the endpoint's login: its cookies, `credential` and `headers`. Outside a page, a path is relative to the endpoint's `url`.
   */
  readonly history?: string | undefined;
}

const checkOptions = /* @__PURE__ */ optionCheck<ApprovalsOptions>({ from: true, formerly: true, history: true });

/**
 * Returns the requests for approval that this endpoint has got. The same arguments give the same object.
 *
 * @example
 * ```ts
 * const list = approvals(dana, { from: ["agent:shop"] });
 * list.subscribe(() => render(list.get().requests));
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options`, or `unimplemented` in an `AgentObject`, which decides
 * no approvals.
 */
export function approvals(endpoint: Endpoint, options: ApprovalsOptions = {}): Approvals {
  checkOptions(options);
  const { appRoutes, conversationCache } = partsOf(endpoint).endpoint;
  if (conversationCache !== undefined)
    throw new ConclaveError("unimplemented", "an AgentObject cannot decide approvals, so it has no list of them");
  const from = agentsIn("from", options.from);
  const formerly = agentsIn("formerly", options.formerly) ?? [];
  const history = options.history === undefined ? undefined : appRoutes.resolve("history", options.history);
  if (from === undefined && (history !== undefined || formerly.length > 0))
    throw invalidOptions("`history` and `formerly` need `from`, because anybody can make a valid receipt");
  if (formerly.some((asker) => from?.includes(asker)))
    throw invalidOptions("an agent is in both `from` and `formerly`");
  if (history !== undefined && endpoint.user === undefined)
    throw invalidOptions("only a user's device has a `history`: open the endpoint without a name");
  return approvalPartsOf(endpoint).lists.of({
    from,
    formerly,
    history: endpoint.state.connection.isReadOnly ? undefined : history,
  });
}

/** Returns a sorted copy of an option. */
function agentsIn(name: string, given: unknown): AgentAddress[] | undefined {
  if (given === undefined) return undefined;
  if (Array.isArray(given) && given.every(isAgent)) return [...given].sort();
  throw invalidOptions(`\`${name}\` is not a list of addresses such as \`agent:shop\``);
}
