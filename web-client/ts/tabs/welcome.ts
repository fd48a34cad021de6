/**
 * One of a store's tabs, the *owner*, runs the engine, and the others attach to it. A tab must not attach to an owner that runs another
 * agent, does not share its store, or serves too many tabs. The field `agent` of the owner's first message, `welcome`, tells it which is
 * the case. This module writes and checks that field.
 */
import { ConclaveError } from "../rules/errors.js";
import { locked } from "../hosts/locked.js";
import { TABS_MAX } from "../hosts/host.js";

/** The settings that all tabs of a store must agree on. */
interface AgentIdentity {
  readonly name: string;
  /** The fingerprint of the Registry's key, where it was given. */
  readonly registryKey?: string | undefined;
}

/** The options that decide which tabs may work together. */
export interface Sharing {
  readonly agent: AgentIdentity;
  /** Whether other tabs may attach to this one, and this one to others. */
  readonly isShared: boolean;
}

/** Sent instead of the agent when the owner already serves `TABS_MAX` tabs. */
export const TOO_MANY_TABS = "too-many-tabs";

/** Sent instead of the agent when the owner does not share. */
const NOT_SHARED = "";

export function agentField({ agent, isShared }: Sharing): string {
  return isShared ? JSON.stringify(agent) : NOT_SHARED;
}

/** Returns an error if a tab of the agent `own` may not attach to the owner that sent `field`. */
export function refusalIn(field: string, own: AgentIdentity): ConclaveError | undefined {
  if (field === NOT_SHARED) return locked();
  if (field === TOO_MANY_TABS)
    return locked(`the tab that owns this agent's store serves ${TABS_MAX} others, as many as it can`);
  let theirs: Partial<AgentIdentity> | null;
  try {
    theirs = JSON.parse(field) as Partial<AgentIdentity> | null;
  } catch {
    // Expected: a SyntaxError, if the message is not from this package.
    return locked();
  }
  if (theirs?.name === own.name && (own.registryKey ?? theirs.registryKey) === theirs.registryKey) return undefined;
  return new ConclaveError(
    "wrong-store",
    "another tab or process has this store open for another name, user or Registry key",
  );
}
