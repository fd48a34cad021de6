/**
 * Encodes and checks the `agent` field of `welcome`, the first message that the store owner (the tab that runs the
 * engine) sends to another tab. The field tells the tab whether it may attach: it must not if the owner runs a
 * different agent, does not share its store, or already serves too many tabs.
 */
import { ConclaveError } from "../rules/errors.js";
import { storeLockedError } from "../hosts/locked_error.js";
import { TABS_MAX } from "../hosts/host.js";

/** The settings that all tabs of a store must agree on. */
interface AgentIdentity {
  readonly name: string;
  /** The fingerprint of the Registry's key, if one was configured. */
  readonly registryKey?: string | undefined;
}

/** The options that decide which tabs may work together. */
export interface SharingOptions {
  readonly agent: AgentIdentity;
  /** Whether other tabs may attach to this one, and this one to others. */
  readonly isShared: boolean;
}

/** The value of a `welcome`'s `agent` field when the store owner already serves `TABS_MAX` tabs. */
export const TOO_MANY_TABS = "too-many-tabs";

/** The value of a `welcome`'s `agent` field when the store owner does not share its store. */
const NOT_SHARED = "";

export function encodeAgentField({ agent, isShared }: SharingOptions): string {
  return isShared ? JSON.stringify(agent) : NOT_SHARED;
}

/**
 * Returns an error if a tab running the agent `own` may not attach to the store owner whose `welcome` contained
 * `field`.
 */
export function findWelcomeRejection(field: string, own: AgentIdentity): ConclaveError | undefined {
  if (field === NOT_SHARED) return storeLockedError();
  if (field === TOO_MANY_TABS)
    return storeLockedError(`the tab that owns this agent's store has reached the limit of ${TABS_MAX} connected tabs`);
  let theirs: Partial<AgentIdentity> | null;
  try {
    theirs = JSON.parse(field) as Partial<AgentIdentity> | null;
  } catch {
    // Expected: `JSON.parse` throws a SyntaxError if the `welcome` did not come from this package, in which case the
    // store is treated as locked.
    return storeLockedError();
  }
  if (theirs?.name === own.name && (own.registryKey ?? theirs.registryKey) === theirs.registryKey) return undefined;
  return new ConclaveError(
    "wrong-store",
    "another tab or process has this store open for another name, user or Registry key",
  );
}
