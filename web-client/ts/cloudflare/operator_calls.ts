/** Answers the calls that `routeOperator` has authenticated, inside the agent's Durable Object. */
import { internalsOf } from "../endpoint/internals.js";
import { invalidOptionsError } from "../rules/errors.js";
import type { UserAddress } from "../rules/types.js";
import type { AgentLink } from "./approvals/agent_link.js";
import { encodePage, endIfUnfinished } from "./approvals/rules/order_backup.js";
import type { AgentComponents } from "./awake_agent.js";
import { eraseUser } from "./erasure.js";
import { ErasureLeftovers, queuedTopics } from "./erasure_leftovers.js";
import { requireKeyInRegistry, toHealthProblem } from "./health.js";
import { IS_PENDING, JobTable } from "./jobs/job_table.js";
import type { OperatorCall } from "./operator_route.js";
import type { RecordQueue } from "./record_queue.js";
import { ReplyBudget } from "./reply_budget.js";
import type { EraseProgress, EraseRequest, PurgeProgress } from "./rules/erasure.js";
import type { Timers } from "./timers.js";
import { withTimeout } from "./with_timeout.js";

/** How long an erase request waits for the app's running calls for that user before telling the caller to retry. */
const ERASE_WAIT_MS = 5_000;

/** The timeout for `onErase`. Without it, a hung call would keep the agent open forever. */
const ON_ERASE_MS_MAX = 20_000;

/** The parts of an `AgentObject` that an operator can reach. */
export interface OperatedAgent extends AgentLink {
  readonly timers: Timers;
  readonly records: RecordQueue;
  readonly hasOnRecord: boolean;
  /** Returns the name of the agent that last opened, or else of the one that last tried to. */
  name(): string | undefined;
  withOpenAgent<T>(action: (opened: AgentComponents) => Promise<T>): Promise<T>;
  onErase(user: UserAddress): void | Promise<void>;
}

/** Returns the body of the response. Backups of orders and empty purges do not wake the agent. */
export async function answerOperator(agent: OperatedAgent, call: OperatorCall): Promise<object> {
  const { storage, approvals } = agent;
  if (call.name === "health") return checkHealth(agent);
  if (call.name === "erase") return agent.withOpenAgent((opened) => erase(agent, opened, call.erasure));
  if (call.name === "purge") {
    if (call.purge.topics.length + call.purge.files.length > 0)
      await agent.withOpenAgent(({ endpoint }) => new ErasureLeftovers(storage, endpoint).purge(call.purge));
    return { topics: queuedTopics(storage) } satisfies PurgeProgress;
  }
  if (approvals === undefined) throw invalidOptionsError("the agent has no `Approvals` to keep orders in");
  const { store, wording } = approvals;
  if (call.name === "read-orders") return encodePage(store.readRows(call.after));
  return { added: store.addMissingRows(call.rows.map((row) => endIfUnfinished(row, wording.restored))) };
}

/** Reports an agent's failure in the response, rather than throwing it. An undefined field is left out. */
async function checkHealth(agent: OperatedAgent): Promise<object> {
  const { storage, timers, records, hasOnRecord, approvals } = agent;
  const problems = await agent
    .withOpenAgent(({ endpoint }) => requireKeyInRegistry(endpoint))
    .then(
      () => [],
      (thrown: unknown) => [toHealthProblem(thrown)],
    );
  return {
    name: agent.name(),
    problems,
    failingTimers: timers.health,
    failingRecords: hasOnRecord ? records.failing.length : undefined,
    // Nothing runs the orders that are left after a deploy has removed `Approvals`.
    failingOrders: (approvals?.queue.failing ?? new JobTable(storage, "order").names(IS_PENDING)).length,
    hasApprovals: approvals !== undefined,
  };
}

/** Runs one step of erasing a user. The app's data goes last, once no message can recreate it. */
async function erase(agent: OperatedAgent, opened: AgentComponents, erasure: EraseRequest): Promise<EraseProgress> {
  const { storage, approvals, records } = agent;
  const { endpoint, slots } = opened;
  const { user } = erasure;
  const eraseOrders = (): string[] => {
    approvals?.proposals.erase(user);
    return approvals?.store.erase(user) ?? [];
  };
  // The orders go first, so that none starts or ends unreported while the rest is erased. Their ids get a response of
  // their own, because a later failure would lose them. That response can be lost too, so they are also logged.
  const unknownOrders = eraseOrders();
  for (const order of unknownOrders)
    internalsOf(endpoint).log.warn("a running order was erased, so it has no outcome", { order });
  if (unknownOrders.length > 0) return { isDone: false, conversations: 0, unknownOrders };

  const leftovers = new ErasureLeftovers(storage, endpoint);
  const erased = await eraseUser(storage, { endpoint, budget: new ReplyBudget(storage), leftovers }, erasure);
  if (!erased.isDone) return erased;
  await records.prune(endpoint);
  // A running call could store the user's data again after `onErase`, or still be caching one of the user's files.
  const calls = Promise.all([records.waitForPruned(), slots.handlers.waitForSender(user)]);
  const [waited] = await Promise.allSettled([withTimeout("the app's calls", ERASE_WAIT_MS, undefined, () => calls)]);
  if (waited.status === "rejected") return { ...erased, isDone: false };
  await withTimeout("`onErase`", ON_ERASE_MS_MAX, undefined, () => agent.onErase(user));
  // A handler that was still running may have opened a proposal.
  eraseOrders();
  return erased;
}
