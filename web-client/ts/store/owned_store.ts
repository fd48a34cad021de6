/**
 * A store as the code inside its owner sees it: the engine's operations, events and state. Unlike a tab, this code
 * never misses an event, so whatever it caches stays current for as long as the engine runs.
 *
 * Verifying a long history takes seconds (decision 0085). Meanwhile, a few reads are served without the engine, and all
 * other calls wait for it.
 */
import { EARLY_OPERATIONS, type EarlyReadAccess, type EarlyReadCall } from "../owner/early_read_server.js";
import { type ConversationUnloadedEvent, LiveStateCache } from "../owner/live_state_cache.js";
import type { EngineCaller, LocalEndpoint } from "../owner/local_endpoint.js";
import type { RawEvent, RawPostEvent, RawState } from "../owner/raw_events.js";
import type { ConclaveError } from "../rules/errors.js";
import type { Log } from "../rules/log/log.js";
import type { AgentAddress, UserAddress } from "../rules/types.js";
import { Clock } from "../time/clock.js";
import { deploymentClock } from "./deployment_clock.js";
import { createValues, type Values } from "./key_value_store.js";

/** The facts about a store and its agent that do not change while it is open. */
export interface StoreSettings {
  readonly address: AgentAddress;
  readonly user: UserAddress | undefined;
  readonly isReadOnly: boolean;
  /** Whether the engine loads its conversations on demand, as it does in a Durable Object. */
  readonly isLazy: boolean;
  readonly log: Log;
}

type EngineTask = (engine: LocalEndpoint) => void;

export class OwnedStore implements EngineCaller, StoreSettings {
  readonly address: AgentAddress;
  readonly user: UserAddress | undefined;
  readonly isReadOnly: boolean;
  readonly isLazy: boolean;
  readonly log: Log;
  readonly clock = new Clock();
  /** Returns an estimate of the deployment's time. */
  readonly now = (): number => (this.#deploymentClock ??= deploymentClock(this, this)).now();
  readonly values: Values = createValues(this);
  /** The same storage as `values`, but exempt from the quota, because work in progress may need it to finish. */
  readonly exemptValues: Values = createValues(this, true);
  /** Resolves with the engine once it has verified the store. */
  readonly opened: Promise<LocalEndpoint>;
  /** Resolves when the engine has ended or failed to start, with the error that caused it, if any. */
  readonly closed: Promise<ConclaveError | undefined>;
  /** Aborts when `closed` resolves. */
  readonly ended: AbortSignal;
  #phase:
    | { readonly kind: "verifying"; readonly early: EarlyReadAccess | undefined; readonly waiting: Set<EngineTask> }
    | { readonly kind: "open"; readonly engine: LocalEndpoint };
  #deploymentClock: { now(): number } | undefined;

  /** If `opening` rejects after `cancelled` has aborted, the store counts as closed without a failure. */
  constructor(
    settings: StoreSettings,
    opening: Promise<LocalEndpoint>,
    cancelled: AbortSignal,
    early?: EarlyReadAccess,
  ) {
    ({
      address: this.address,
      user: this.user,
      isReadOnly: this.isReadOnly,
      isLazy: this.isLazy,
      log: this.log,
    } = settings);
    const waiting = new Set<EngineTask>();
    this.#phase = { kind: "verifying", early, waiting };
    this.opened = opening.then((engine) => {
      this.#phase = { kind: "open", engine };
      for (const resume of waiting) resume(engine);
      return engine;
    });
    this.closed = this.opened.then(
      (engine) => engine.closed,
      (failure: ConclaveError) => (cancelled.aborted ? undefined : failure),
    );
    const ending = new AbortController();
    this.ended = ending.signal;
    void this.closed.then(() => ending.abort());
  }

  /** The access to the store while it is being verified, or `undefined` once the engine runs. */
  get early(): EarlyReadAccess | undefined {
    return this.#phase.kind === "verifying" ? this.#phase.early : undefined;
  }

  get state(): RawState {
    return this.#phase.kind === "open" ? this.#phase.engine.state() : new LiveStateCache<RawPostEvent>().state();
  }

  /** Runs an operation of the engine. Calls that have to wait for it keep their order. */
  readonly call: EngineCaller["call"] = (operation, args, signal) =>
    this.#call(operation, args, signal, EARLY_OPERATIONS.includes(operation)) as never;

  /** Also reads histories while the store is being verified. Only views may rely on those. */
  readonly unverified: EngineCaller = {
    call: (operation, args) => this.#call(operation, args, undefined, true) as never,
  };

  /** Calls `listener` with the events that describe the current state, and then with each new one. */
  listen(listener: (event: RawEvent | ConversationUnloadedEvent) => void): () => void {
    return this.whenOpen((engine) =>
      engine.watch((events) => {
        for (const event of events) if (event.kind !== "begin" && event.kind !== "log") listener(event);
      }, []),
    );
  }

  /** Calls `subscribe` as soon as the engine runs. Returns a function that cancels that call, or unsubscribes. */
  whenOpen(subscribe: (engine: LocalEndpoint) => () => void): () => void {
    if (this.#phase.kind === "open") return subscribe(this.#phase.engine);
    const { waiting } = this.#phase;
    const start: EngineTask = (engine) => (stop = subscribe(engine));
    let stop = (): void => void waiting.delete(start);
    waiting.add(start);
    return () => stop();
  }

  #call(operation: string, args: unknown[], signal: AbortSignal | undefined, isEarly: boolean): Promise<unknown> {
    const phase = this.#phase;
    if (phase.kind === "open") return phase.engine.call(operation, args, signal);
    if (isEarly && phase.early !== undefined) {
      // Only `undefined` means that the engine must serve the call. `readValue` returns `null` for a missing value.
      const orWait = (answer: unknown) => (answer === undefined ? this.#call(operation, args, signal, false) : answer);
      return phase.early.read([operation, args] as unknown as EarlyReadCall).then(orWait);
    }
    return new Promise((resolve, reject) => {
      phase.waiting.add((engine) => resolve(engine.call(operation, args, signal)));
      this.opened.catch(reject);
    });
  }
}
