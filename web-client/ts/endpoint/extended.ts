/**
 * The package's declarations leave out the internal members of `Endpoint`, so that no app comes to depend on them. A package on top needs
 * some of them. This file declares those again, and the compiler checks in `partsOf` that an `Endpoint` has them.
 */
import type { Limits } from "../rules/limits.js";
import type { Log } from "../rules/log/log.js";
import type { AgentAddress, ReadState } from "../rules/types.js";
import type { ListedDevice } from "../rules/users/device_list.js";
import type { AppRoutes } from "./app_routes.js";
import type { Endpoint } from "./endpoint.js";
import type { Signatures } from "./signatures.js";
import type { Clock } from "./time/clock.js";
import type { Values } from "./values.js";

/** An `Endpoint` with the members that its public type hides. {@link partsOf} returns it. */
export type ExtendedEndpoint = Endpoint & EndpointInternals;

/** The internal members of an `Endpoint` that another package may use. */
export interface EndpointInternals {
  /** Take the local time and all timers from it, so that a simulation can replace them. */
  readonly clock: Clock;
  readonly limits: Limits;
  readonly log: Log;
  readonly values: IndexedValues;
  /** The same values, but their quota refuses no write. It is for the writes that finish work which the quota has admitted. */
  readonly exemptValues: IndexedValues;
  readonly signatures: Signatures;
  readonly appRoutes: AppRoutes;
  /** `undefined` unless the endpoint loads its conversations lazily, as in a Durable Object. */
  readonly conversationCache: object | undefined;
  readonly userRegistry: {
    /** The hash of the user's id in an agent's verified card; empty if the agent is no device. */
    principalOf(agent: AgentAddress): Promise<string>;
    /** Waits until the Registry knows that this device is open, and returns its user's devices at that time. */
    reportedOpen(signal: AbortSignal): Promise<readonly ListedDevice[]>;
    /** Asks the Registry now whether an agent is suspended or unknown. */
    isSuspended(agent: AgentAddress, signal: AbortSignal): Promise<boolean>;
    /** Asks the Registry now whether it has this endpoint's own card under its name. */
    hasOwnCard(signal: AbortSignal): Promise<boolean>;
  };
  /** Says how far the direct conversation with an agent is read. Throws `corrupt` if it is damaged. */
  readState(agent: AgentAddress, signal?: AbortSignal): Promise<ReadState>;
  /** Asks the deployment where the direct conversations with these agents end. `readState` says `behind` until they are read that far. */
  refreshHeads(agents: readonly AgentAddress[], signal: AbortSignal): Promise<void>;
}

/** `Values` with the internal members that a table with secondary indexes needs. */
export interface IndexedValues extends Values {
  /** Like `list`, from the first key after `after`. A caller that stops early has read few rows. */
  scan<T>(prefix: string, after: string): AsyncGenerator<[key: string, value: T], undefined>;
  /** Like `update`. The same commit replaces the index entries of the old value with those that `entriesOf` returns for the new one. */
  updateIndexed<T>(
    key: string,
    change: (current: T | undefined) => T | undefined,
    entriesOf: (value: T) => ReadonlyMap<string, string>,
  ): Promise<T | undefined>;
}
