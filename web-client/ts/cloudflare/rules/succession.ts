/**
 * An agent whose key or store can no longer be trusted needs a *successor*: a new agent, with a new name, key and store, in the same object.
 * That step cannot be undone, so a mistyped name must never cause it.
 *
 * These rules choose the store that a name may open, and say when a former store is deleted. Does no I/O. Start at `storeFor`.
 */
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import { isCrowded } from "../../rules/object/capacity.js";
import { DAY_MS } from "../../rules/util/time.js";

/** How long a former agent's store is kept, for an inquiry into what went wrong. */
const FORMER_STORE_MS = 30 * DAY_MS;

/** An agent, and what the names of its databases begin with. */
export interface NamedStore {
  readonly name: string;
  readonly prefix: string;
}

/** What an object stores. */
export interface Lineage {
  /** Absent until an agent has opened. */
  readonly current?: NamedStore;
  /** The names that have opened here before. */
  readonly former: readonly string[];
  /** The stores that are not deleted yet, oldest first. `since` is in milliseconds since the epoch. */
  readonly formerStores: readonly { readonly prefix: string; readonly since: number }[];
}

export const NO_LINEAGE: Lineage = { former: [], formerStores: [] };

/** @throws `invalid-options` */
export function parseFormerly(name: string, given: unknown = []): readonly string[] {
  if (!Array.isArray(given) || !given.every((one) => typeof one === "string" && /^[a-z0-9-]+$/.test(one)))
    throw invalidOptions('`formerly` is a list of agents\' names, such as `["shop"]`');
  if (given.includes(name))
    throw invalidOptions(`\`formerly\` has the present name ${name}: a successor needs a new one`);
  return given as string[];
}

/**
 * Chooses the store to open. It changes nothing, so a mistyped option destroys nothing.
 *
 * @throws `wrong-store`
 */
export function storeFor({ current, former }: Lineage, name: string, formerly: readonly string[]): NamedStore {
  const refusal = (message: string) => new ConclaveError("wrong-store", message);
  if (current?.name === name) return current;
  if (former.includes(name))
    throw refusal(`${name} has a successor, and never opens again: deploy with the name ${current?.name}`);
  if (current !== undefined && !formerly.includes(current.name))
    throw refusal(
      `this object's agent is ${current.name}, not ${name}. If that is a mistake, put the name back. To start a successor, which ` +
        `cannot be undone and loses its unfinished work, add \`formerly: ["${current.name}"]\` to its options`,
    );
  // An object's first agent has no prefix.
  return { name, prefix: formerly.length === 0 ? "" : `${name}/` };
}

/** Records an agent that has opened. Only now does its predecessor end. */
export function withOpened(lineage: Lineage, opened: NamedStore, now: number): Lineage {
  const { current, former, formerStores } = lineage;
  // An agent that has never got its name has left a store too.
  const prefix = current?.prefix ?? "";
  if (prefix === opened.prefix) return { ...lineage, current: opened };
  return {
    current: opened,
    former: current ? [...former, current.name] : former,
    formerStores: [...formerStores, { prefix, since: now }],
  };
}

/** When the oldest former store is to be deleted. It goes at once if the successor needs its room. */
export function deletionDueAt({ formerStores: [oldest] }: Lineage, objectBytes: number): number {
  if (oldest === undefined) return Infinity;
  return isCrowded(objectBytes) ? 0 : oldest.since + FORMER_STORE_MS;
}

export const withoutOldestStore = (lineage: Lineage): Lineage => ({
  ...lineage,
  formerStores: lineage.formerStores.slice(1),
});

/** After a restore, the Registry has the name, and no store has its key. */
export const nameTaken = (name: string, cause: unknown): ConclaveError =>
  new ConclaveError(
    "name-taken",
    `the name ${name} belongs to a key that this object does not have. If you have changed the name in \`getByName\`, change it back. ` +
      `If the storage was lost, suspend that name, and start a successor: return a new \`name\` from \`options\`, with "${name}" and all ` +
      "earlier names in `formerly`",
    { cause },
  );
