/**
 * Decides which store an agent name may open, and when a former agent's store is deleted. Does no I/O. Start at
 * `selectAgentStore`.
 *
 * An agent whose key or store can no longer be trusted needs a *successor*: a new agent with a new name, key and store
 * in the same object. Succession cannot be undone, so a mistyped name must never trigger it.
 */
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import { isNearCapacity } from "../../rules/object/storage_capacity.js";
import { DAY_MS } from "../../rules/util/time.js";

/** How long a former agent's store is kept, so that the incident can be investigated. */
const FORMER_STORE_MS = 30 * DAY_MS;

/** An agent's name and the prefix of its database names. */
export interface AgentStoreRef {
  readonly name: string;
  readonly prefix: string;
}

/** The persisted record of an object's current and former agents. */
export interface AgentSuccessionRecord {
  /** The current agent. Absent until an agent has opened. */
  readonly current?: AgentStoreRef;
  /** The names of the agents that previously ran in this object. */
  readonly former: readonly string[];
  /**
   * The former agents' stores that have not been deleted yet, oldest first. `since` is when each was replaced, in
   * milliseconds since the epoch.
   */
  readonly formerStores: readonly { readonly prefix: string; readonly since: number }[];
}

export const EMPTY_AGENT_HISTORY: AgentSuccessionRecord = { former: [], formerStores: [] };

/**
 * Validates the `previousNames` option.
 *
 * @throws `invalid-options` if it is not a list of agent names, or if it includes `name`.
 */
export function parseFormerNames(name: string, given: unknown = []): readonly string[] {
  if (!Array.isArray(given) || !given.every((one) => typeof one === "string" && /^[a-z0-9-]+$/.test(one)))
    throw invalidOptionsError('`previousNames` must be an array of agent names, such as `["shop"]`');
  if (given.includes(name))
    throw invalidOptionsError(`\`previousNames\` includes the current name ${name}: a successor needs a new one`);
  return given as string[];
}

/**
 * Returns the store that the agent `name` should open. Has no side effects, so a mistyped option destroys nothing.
 *
 * @throws `wrong-store` if `name` has been replaced, or is new and `previousNames` omits the current agent.
 */
export function selectAgentStore(
  { current, former }: AgentSuccessionRecord,
  name: string,
  previousNames: readonly string[],
): AgentStoreRef {
  const rejection = (message: string) => new ConclaveError("wrong-store", message);
  if (current?.name === name) return current;
  if (former.includes(name))
    throw rejection(`${name} has a successor and can never be reopened: deploy with the name ${current?.name}`);
  if (current !== undefined && !previousNames.includes(current.name))
    throw rejection(
      `this object's agent is ${current.name}, not ${name}. If that is a mistake, change the name back. To start a successor, which ` +
        `cannot be undone and discards unfinished work, add \`previousNames: ["${current.name}"]\` to its options`,
    );
  // An object's first agent has no prefix.
  return { name, prefix: previousNames.length === 0 ? "" : `${name}/` };
}

/**
 * Returns the lineage after an agent has opened successfully. Only at this point does its predecessor become a former
 * agent.
 */
export function withOpenedAgent(
  history: AgentSuccessionRecord,
  opened: AgentStoreRef,
  now: number,
): AgentSuccessionRecord {
  const { current, former, formerStores } = history;
  // Even without a current agent there may be an unprefixed store, left by an agent that never managed to register its
  // name.
  const prefix = current?.prefix ?? "";
  if (prefix === opened.prefix) return { ...history, current: opened };
  return {
    current: opened,
    former: current ? [...former, current.name] : former,
    formerStores: [...formerStores, { prefix, since: now }],
  };
}

/**
 * Returns when the oldest former agent's store should be deleted, which is immediately if the successor needs the
 * space.
 */
export function deletionDueAt({ formerStores: [oldest] }: AgentSuccessionRecord, objectBytes: number): number {
  if (oldest === undefined) return Infinity;
  return isNearCapacity(objectBytes) ? 0 : oldest.since + FORMER_STORE_MS;
}

export const withoutOldestStore = (history: AgentSuccessionRecord): AgentSuccessionRecord => ({
  ...history,
  formerStores: history.formerStores.slice(1),
});

/**
 * Creates the error for a name that the Registry has registered to a key that this object does not have, as can happen
 * after a restore.
 */
export const nameTakenError = (name: string, cause: unknown): ConclaveError =>
  new ConclaveError(
    "name-taken",
    `the name ${name} belongs to a key that this object does not have. If you have changed the name in \`getByName\`, change it back. ` +
      "If you have changed the object's jurisdiction, for example by adding `withPlacement`, undo that. " +
      `If the storage was lost, suspend that name, and start a successor: return a new \`name\` from \`options\`, with "${name}" and all ` +
      "earlier names in `previousNames`",
    { cause },
  );
