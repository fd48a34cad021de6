/**
 * The endpoint in the *owning tab*, the one page or worker that runs the engine for a store. It opens the wasm module
 * and dispatches operations to it. Start reading at `OPERATIONS`.
 */
import { remoteLogger } from "../rules/log/logger.js";
import { whenSettled } from "../rules/util/when_settled.js";
import type { EndpointHandle } from "../conclave_web_client.js";
import { deserializeError } from "../wasm/core_errors.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Address, SentPost } from "../rules/types.js";
import type { UserActivityKind } from "../rules/users/activity_report_throttle.js";
import type { Database, StorageHost } from "../hosts/host.js";
import { loadStoreCore } from "../hosts/load_core.js";
import { sleep } from "../time/timer.js";
import {
  INBOX_PAGE_MAX,
  OWNER_ENDED,
  type RawDelivery,
  type EventWatcher,
  type RawState,
  type ViewEvent,
} from "./raw_events.js";
import { START_EVENT } from "./live_state_cache.js";
import type { Connection } from "../backend/transport/connection.js";
import { CallFailure } from "../backend/transport/status.js";
import { abortable, linkedController, whenAborted } from "../rules/util/abort.js";
import { addWaitStartTime, deleteArrivalTimes, readArrivalTimes } from "./post_arrival_times.js";
import { acknowledge } from "./acknowledge_deliveries.js";
import { CoreTransport } from "./wasm_core_transport.js";
import { createUpload } from "./create_upload.js";
import { fetchUserId, listAgents } from "./registry_queries.js";
import { OBJECT_BACKLOG_BYTES } from "./envelope_backlog.js";
import type { EarlyReadAccess, OpeningListener } from "./early_read_server.js";
import { EventHub } from "./event_hub.js";
import { addStoreLocation } from "./name_taken_error.js";
import { ValueRowStore, type WriteOptions } from "./key_value_row_store.js";
import { isCurrent, migrateValues, readValuesVersion, findVersionRejection } from "./key_value_schema_version.js";
import { ActivityReporter } from "./device_activity_reporter.js";
import { PushReconciler } from "./push/reconciler.js";
import type { PushTarget } from "./push/rules/recipient_state.js";
import type { PublishRefusals } from "./publish_refusals.js";
import { RetirementSendGate } from "./retirement_send_gate.js";
import { waitUntilSettled } from "./wait_until_settled.js";
import { checkTopicsForMissedEnvelopes } from "./missed_message_sweep.js";
import { Checkpointer } from "./checkpoints/checkpointer.js";
import { fetchTimestamp } from "./registry_timestamps.js";
import { storeSealingKey } from "./sealing_rows.js";
import type { EndpointSettings } from "./settings.js";

/** The interval at which a closing endpoint polls for whether everything has been sent. */
const DRAIN_POLL_MS = 10;
/**
 * How long a retirement waits for messages that one of the deployment's limits is holding up. It must be well below the
 * timeout in `app/retirement_guard.ts`.
 */
const LIMIT_WAIT_MS = 5_000;

/** The resources available to an operation. */
interface OperationContext {
  /** The handle to the engine that runs this store in the wasm module. */
  readonly handle: EndpointHandle;
  readonly events: EventHub;
  readonly connection: Connection;
  readonly transport: CoreTransport;
  readonly push: PushReconciler;
  readonly checkpoints: Checkpointer;
  readonly gate: RetirementSendGate;
  /** Reports to the Registry when this device is in use. `undefined` unless the agent is a user's device. */
  readonly reports: ActivityReporter | undefined;
  readonly host: StorageHost;
  readonly store: string;
  /** Aborts when the agent turns out to be a retired device. */
  readonly retired: AbortSignal;
  /** Aborts when the endpoint has ended. */
  readonly ended: AbortSignal;
  /** Aborts when the caller cancels the call. */
  readonly signal: AbortSignal | undefined;
}

/**
 * Defines an operation. `checks` contains one function per argument, which coerces any value to that argument's type.
 * Arguments may come from another tab, and the wasm bindings do not check their types.
 */
export function defineOperation<Args extends unknown[], Result, Context = OperationContext>(
  checks: { [Index in keyof Args]: (value: unknown) => Args[Index] },
  run: (context: NoInfer<Context>, ...args: Args) => Result,
): (context: Context, args: Args) => Result {
  return (context, args) => run(context, ...(checks.map((check, index) => check(args[index])) as Args));
}

export const toFlag = (value: unknown): boolean => value === true;
export const toStrings = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : []);
export const toAddress = String as (value: unknown) => Address;
const stringOrNull = (value: unknown): string | null => (typeof value === "string" ? value : null);
const toActivity = (value: unknown): UserActivityKind =>
  value === "look" || value === "write" || value === "start" ? value : "leave";
/**
 * Coerces an argument to a decision about a contact; see `ConsentChoice` in the engine for the values. The wasm module
 * rejects any other string.
 */
const toChoice = String as (value: unknown) => Parameters<EndpointHandle["apply_consent_choice"]>[0];
/** Coerces an argument to an object. Its fields are not checked, because they never reach the wasm module. */
const writeOptions = Object as (value: unknown) => WriteOptions;

const valueRowsOf = ({ handle, host }: Pick<OperationContext, "handle" | "host">): ValueRowStore =>
  new ValueRowStore(handle.database(), host.valuesQuota);

/**
 * Every call that a tab can make to the engine. A new `Endpoint` method needs an entry here, and usually a method on
 * `EndpointHandle` in Rust. After changing any name, argument or result, increment `PROTOCOL` in `tabs/protocol.ts`.
 */
export const OPERATIONS = {
  send: defineOperation([String, String, String, toFlag], (context, ...post) => send(context, ...post, undefined)),
  sendOnce: defineOperation([String, String, String, toFlag, String], (context, ...post) => send(context, ...post)),
  holdSends: defineOperation([], (context) => runLongLivedCall(context, (end) => context.gate.closeUntil(end))),
  checkSendsAllowed: defineOperation([], checkSendsAllowed),
  // The outbox has accepted this post already, so a retirement waits for it instead of rejecting it.
  sendFromOutbox: defineOperation([String, String, String], ({ handle, retired }, ...post): Promise<SentPost> => {
    retired.throwIfAborted();
    return handle.send(...post, true, undefined, undefined);
  }),
  findSent: defineOperation([String, String], ({ handle }, to, key) => handle.find_sent(to, key)),
  // Reads an unacknowledged message for `Endpoint.inbox`, without taking it away from an `Endpoint.messages` loop.
  peek: defineOperation([Number, toFlag], (context, from, waits) =>
    waits ? awaitDelivery(context, from) : context.handle.peek_delivery(from),
  ),
  peekPage: defineOperation([Number], peekPage),
  agents: defineOperation([String], ({ connection, signal }, after) => listAgents(connection, after, signal)),
  userId: defineOperation([String], ({ connection, signal }, agent) => fetchUserId(connection, agent, signal)),
  createUpload: defineOperation([String, Number], ({ connection, signal }, digest, length) =>
    createUpload(connection, digest, length, signal),
  ),
  drain: defineOperation([toFlag], drain),
  settled: defineOperation([Number], async ({ handle, push, retired, signal }, quietMs) => {
    // A retired device has nothing to wait for.
    const idleMs = async (withStrangers: boolean) => (retired.aborted ? Infinity : handle.idle_ms(withStrangers));
    const waitUntilIdle = () => waitUntilSettled(idleMs, quietMs, signal);
    await waitUntilIdle();
    if (retired.aborted) return;
    // An envelope that arrives before its topic has a push subscription triggers no push, so wait for the endpoint to
    // go quiet again after updating the subscriptions.
    if (await push.flush()) await waitUntilIdle();
  }),
  nudge: defineOperation([], ({ handle }) => handle.nudge_sleeping_agents()),
  subscribe: defineOperation([], ({ handle }) => handle.subscribe()),
  next: defineOperation([Number], ({ handle }, subscription) => handle.next_delivery(subscription)),
  unsubscribe: defineOperation([Number], ({ handle }, subscription) => handle.unsubscribe(subscription)),
  acknowledge: defineOperation([toStrings], acknowledge),
  readValue: defineOperation([String], (context, key) => valueRowsOf(context).read(key)),
  listValues: defineOperation([String, stringOrNull], (context, prefix, after) =>
    valueRowsOf(context).list(prefix, after),
  ),
  writeValue: defineOperation([String, stringOrNull, writeOptions], async (context, key, json, options) => {
    const result = await valueRowsOf(context).write({ key, json }, options);
    for (const changed of result.before === result.after ? [] : (options.reportedKeys ?? [key]))
      context.events.onStoreChange({ kind: "value", key: changed });
    return result;
  }),
  history: defineOperation([String, String], ({ handle }, address, queryJson) => handle.history(address, queryJson)),
  arrivals: defineOperation([String, toStrings], ({ handle }, ...posts) =>
    readArrivalTimes(handle.database(), ...posts),
  ),
  waitingFor: defineOperation([String], async ({ handle }, address) => {
    const wait = await handle.awaited_members(address);
    return wait === null ? undefined : addWaitStartTime(handle.database(), address, wait);
  }),
  signHead: defineOperation([String, Number, Number], async ({ handle, host, store }, id, memberMask, sinceMs) => {
    // Signing a head involves no transaction, so the store's fence would not stop an engine that has been replaced.
    await host.confirmOwnership?.(store);
    return handle.sign_head(id, memberMask, sinceMs);
  }),
  timestamp: defineOperation([String, toStrings], fetchTimestamp),
  checkpoint: defineOperation([toAddress, Number], ({ checkpoints, signal }, address, posts) =>
    checkpoints.catchUp(address, posts, signal),
  ),
  checkpointLines: defineOperation([toAddress, Number, Number], ({ checkpoints }, ...range) =>
    checkpoints.lines(...range),
  ),
  invitations: defineOperation([], ({ handle }) => handle.invitations()),
  contacts: defineOperation([], ({ handle }) => handle.contacts()),
  principals: defineOperation([String], ({ handle }, address) => handle.member_principals(address)),
  preview: defineOperation([String], ({ handle }, address) => handle.fetch_invitation_preview(address)),
  choose: defineOperation([toChoice, String], async ({ handle, events }, chosen, address) => {
    await handle.apply_consent_choice(chosen, address);
    events.onStoreChange({ kind: "contacts" });
  }),
  forget: defineOperation([toAddress, toFlag], async ({ handle, events, checkpoints }, address, bars) => {
    const deleteRows = () => Promise.all([deleteArrivalTimes(handle.database(), address), checkpoints.forget(address)]);
    // The engine resumes an interrupted deletion, but nothing would resume this one, so it also runs first.
    await deleteRows();
    await handle.forget(address, bars);
    events.onStoreChange({ kind: "contacts" });
    await deleteRows();
  }),
  peerTopics: defineOperation([String], ({ handle }, address) => handle.peer_topics(address)),
  conversations: defineOperation([], ({ handle }) => handle.conversations()),
  name: defineOperation([], ({ handle }) => handle.name()),
  card: defineOperation([], ({ handle }) => handle.card()),
  isRegistered: defineOperation([String], async ({ handle }, agent) => (await handle.principal(agent)) !== undefined),
  principal: defineOperation([String], ({ handle }, agent) => handle.principal(agent)),
  registryKey: defineOperation([], ({ handle }) => handle.registry_key()),
  checkRegistryKey: defineOperation([String], ({ handle }, keyJson) => handle.check_registry_key(keyJson)),
  // Fails unless the agent has been opened at this deployment URL before, or the app has confirmed the URL.
  admitAddress: defineOperation([String, toFlag], async ({ handle, push }, address, isConfirmed) => {
    await handle.add_server_address(address, isConfirmed);
    // Wait for the stored push state, because this is the last call that `Endpoint.open` makes and `state` must be
    // complete afterwards.
    await push.loaded;
  }),
  storeSealingKey: defineOperation([String, String], ({ handle }, ...key) =>
    storeSealingKey(handle.database(), ...key),
  ),
  pushServerKey: defineOperation([], ({ push }) => push.serverKey()),
  pushTarget: defineOperation([], ({ push }) => push.target()),
  choosePush: defineOperation([String], ({ push }, targetJson) =>
    push.setTarget(JSON.parse(targetJson) as PushTarget | null),
  ),
  unsubscribePush: defineOperation([toStrings], ({ push }, topics) => push.unsubscribe(topics)),
  safetyNumber: defineOperation([String, String], ({ handle, events }, own, other) =>
    handle.pin_key(other).then(() => events.keys.safetyNumber(own, other)),
  ),
  // Marks the store as moved and stops its agent, for `Endpoint.transferOut`. This is unrelated to retiring a user's
  // device.
  retire: defineOperation([String], async ({ handle, checkpoints }, url) => {
    await checkpoints.flush();
    await handle.mark_transferred_out(url);
  }),
  clockOffset: defineOperation([], ({ transport }) => transport.clockOffsetMs()),
  statistics: defineOperation([], ({ connection }) => connection.counters.get()),
  clearStatistics: defineOperation([], ({ connection }) => connection.counters.clear()),
  wake: defineOperation([], ({ handle }) => handle.wake()),
  doubtLogin: defineOperation([], ({ connection }) => connection.doubtLogin()),
  noteActivity: defineOperation([toActivity], ({ reports }, noted) => reports?.recordActivity(noted)),
  markDue: defineOperation([String, String], ({ handle }, topic, sequenceId) =>
    handle.schedule_conversation_load(topic, BigInt(sequenceId)),
  ),
  load: defineOperation([String], async ({ handle }, address) => {
    await handle.conversations(address);
  }),
  catchUp: defineOperation([String], catchUp),
  pushRound: defineOperation([], ({ push }) => push.currentGeneration()),
  sweep: defineOperation([String], checkTopicsForMissedEnvelopes),
  scrub: defineOperation([String], ({ handle }, after) => handle.verify_next_store_batch(after)),
  unloadAll: defineOperation([], ({ handle }) => handle.unload_all()),
};

/** Calls the operations in `Table`. A call rejects with a typed error, or with the signal's reason when that aborts. */
export interface Caller<Table extends Record<string, (context: never, args: never) => unknown>> {
  call<O extends keyof Table & string>(
    operation: O,
    args: Parameters<Table[O]>[1],
    signal?: AbortSignal,
  ): Promise<Exclude<Awaited<ReturnType<Table[O]>>, typeof OWNER_ENDED>>;
}

export type EngineCaller = Caller<typeof OPERATIONS>;

/** Opens the store and starts the engine on it. The caller must hold the store's lock. */
export async function openLocalEndpoint(
  host: StorageHost,
  settings: EndpointSettings,
  connection: Connection,
  onOpening: OpeningListener<EarlyReadAccess>,
  signal: AbortSignal,
): Promise<LocalEndpoint> {
  const { name, principalId, store, wasm } = settings;
  const [core, values] = await abortable(
    Promise.all([loadStoreCore(host, wasm), readValuesVersion(host, store)]),
    signal,
  );
  const rejection = findVersionRejection(values);
  if (rejection !== undefined)
    throw new ConclaveError(rejection.code, rejection.message, { retryable: rejection.code === "sealed" });
  const { log } = connection;
  const events = new EventHub(host, store, onOpening, log, settings.readsEarly && isCurrent(values));
  const backlogBytes = host.lazy && OBJECT_BACKLOG_BYTES;
  const transport = new CoreTransport(connection, (event) => events.onEvent(event), backlogBytes);
  // Not raced against `signal`: the wasm module handles the abort itself, and has closed the store by the time this
  // promise rejects.
  const opening = core.open({ ...settings, vault: host.vault(store) }, transport, events, whenAborted(signal));
  opening.then(() => events.ended.promise).then(transport.close, transport.close);
  const handle = await opening.catch((thrown: unknown) =>
    Promise.reject(addStoreLocation(deserializeError(thrown), name, host, store)),
  );
  const push = new PushReconciler(handle, transport, events, host.lazy);
  const { retired } = transport;
  void whenAborted(retired).then(() => events.onRetired());
  const ending = new AbortController();
  const ended = ending.signal;
  void events.ended.promise.then(() => ending.abort());
  const stopped = linkedController(retired, ended).signal;
  const reports = principalId === undefined ? undefined : new ActivityReporter(transport.connection, stopped);
  transport.onNewInstance = () => reports?.recordActivity("restore");
  const endpoint = new LocalEndpoint({
    handle,
    events,
    push,
    checkpoints: new Checkpointer(handle, transport.connection, events, stopped),
    gate: new RetirementSendGate(),
    reports,
    transport,
    connection: transport.connection,
    host,
    store,
    retired,
    ended,
  });
  await migrateValues(valueRowsOf({ handle, host }), values, signal).catch(async (thrown: unknown) => {
    await endpoint.close();
    throw thrown;
  });
  return endpoint;
}

/** An endpoint that runs in this page or worker. */
export class LocalEndpoint {
  /** Resolves when the endpoint has ended, with the error that ended it, if any. */
  readonly closed: Promise<ConclaveError | undefined>;
  readonly #pending = new Set<Promise<unknown>>();
  readonly #parts: Omit<OperationContext, "signal">;

  constructor(parts: Omit<OperationContext, "signal">) {
    this.closed = parts.events.ended.promise;
    this.#parts = parts;
  }

  get database(): Database {
    return this.#parts.handle.database();
  }

  get refusals(): PublishRefusals {
    return this.#parts.transport.refusals;
  }

  /** Runs an operation on behalf of any tab. Rejects with a typed error, or with the signal's abort reason. */
  call(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    const result = abortable(this.#dispatch(operation, args, signal), signal).catch((thrown: unknown) => {
      const error = deserializeError(thrown);
      const { storage, failure } = this.#parts.events;
      if (error instanceof ConclaveError) storage.onFailure(error);
      // The transport reports a retired device's calls as an outage, so that the engine keeps its history readable.
      if ((error instanceof CallFailure || hasCode(error, "network-unavailable")) && this.#parts.retired.aborted)
        throw new ConclaveError("device-retired", "this device is retired");
      // Unwrap the quota error, which the wasm module wraps when it fails to store a member's agent card.
      if (hasCode(error, "persistence-failed") && hasCode(error.cause, "quota-exceeded")) throw error.cause;
      if (failure === undefined || !hasCode(error, "closed")) throw error;
      // A fatal error closes the store before the tabs learn of it. A call made in between must report that error, as
      // later calls do.
      throw new ConclaveError(failure.code, failure.message, { retryable: false, cause: failure });
    });
    this.#pending.add(result);
    void whenSettled(result).then(() => this.#pending.delete(result));
    return result;
  }

  /** Resolves once every pending call has settled. All calls settle when the endpoint ends. */
  waitForPendingCalls(): Promise<unknown> {
    return Promise.all([...this.#pending].map(whenSettled));
  }

  /**
   * Sends the current state to `watcher`, and subscribes it to later events and to log records at `logLevels`. Returns
   * a function that unsubscribes. `logLevels` is untyped because it may come from another tab.
   */
  watch(watcher: EventWatcher, logLevels: readonly unknown[]): () => void {
    const { live, watchers, log } = this.#parts.events;
    watcher([START_EVENT, ...live.currentEvents()]);
    watchers.add(watcher);
    const stopLogging =
      logLevels.length > 0 ? log.subscribe(remoteLogger(logLevels, (record) => watcher([record]))) : undefined;
    return () => {
      watchers.delete(watcher);
      stopLogging?.();
    };
  }

  /** Calls `listener` with what each later commit stores, until the returned function is called. */
  watchCommits(listener: (event: ViewEvent) => void): () => void {
    const { viewListeners } = this.#parts.events;
    viewListeners.add(listener);
    return () => viewListeners.delete(listener);
  }

  state(): RawState {
    return this.#parts.events.live.state();
  }

  /** Closes the endpoint, and resolves once the store is closed. */
  async close(): Promise<void> {
    await this.#parts.handle.close();
    await this.closed;
  }

  async #dispatch(name: string, args: readonly unknown[], signal: AbortSignal | undefined): Promise<unknown> {
    if (!Object.hasOwn(OPERATIONS, name)) {
      throw new ConclaveError(
        "store-locked",
        `the tab that owns this store is running a release that does not support ${name}`,
      );
    }
    const run = OPERATIONS[name as keyof typeof OPERATIONS] as (
      context: OperationContext,
      args: readonly unknown[],
    ) => unknown;
    return run({ ...this.#parts, signal }, args);
  }
}

function checkSendsAllowed({ gate, retired }: OperationContext): void {
  retired.throwIfAborted();
  gate.check();
}

/**
 * Sends a post. Fails as soon as the agent is known to be retired, because no post can be certified after that.
 * However, a running `untilStored` call awaits the engine, or it could report a post that does get stored as unsent.
 */
async function send(
  context: OperationContext,
  ...post: [to: string, contentJson: string, postId: string, untilStored: boolean, key: string | undefined]
): Promise<SentPost> {
  const { handle, retired, signal } = context;
  checkSendsAllowed(context);
  const [, , , untilStored] = post;
  return abortable(handle.send(...post, signal), untilStored ? undefined : retired);
}

/**
 * Runs a long-lived call that never gets a response, so that the calling tab reissues it to the next store owner. `end`
 * resolves when that tab aborts the call or goes away, or when the endpoint ends.
 */
async function runLongLivedCall(
  { ended, signal }: OperationContext,
  run: (end: Promise<unknown>) => Promise<void>,
): Promise<typeof OWNER_ENDED> {
  await run(whenAborted(linkedController(signal, ended).signal));
  return OWNER_ENDED;
}

/**
 * Resolves once the endpoint has caught up with the backend. Unlike `settled`, it does not assume that open streams are
 * up to date, and it waits without a timeout even if the conversation at `address` is a stranger's.
 */
function catchUp({ handle, transport, signal }: OperationContext, address: string): Promise<void> {
  transport.refreshHeads();
  const poll = async () => {
    // Querying the conversation loads it, even if it has been evicted. If it does not exist, its invitation may not
    // have been read yet.
    const [conversation] = await handle.conversations(address);
    return handle.idle_ms(conversation?.isFromStranger ?? true);
  };
  return waitUntilSettled(poll, 0, signal);
}

/** Returns a page of the oldest unacknowledged deliveries, starting at the sequence number `from`. */
function peekPage({ handle }: OperationContext, from: number): RawDelivery[] {
  const page: RawDelivery[] = [];
  while (page.length < INBOX_PAGE_MAX) {
    const delivery = handle.peek_delivery(from);
    if (delivery === undefined) break;
    page.push(delivery);
    const [, , , sequence] = delivery;
    from = Number(sequence) + 1;
  }
  return page;
}

/**
 * Waits for an unacknowledged delivery at or after the sequence number `from`. Returns `undefined` if the signal aborts
 * first, or `OWNER_ENDED` if the endpoint ends first.
 */
async function awaitDelivery(
  { handle, events, signal }: OperationContext,
  from: number,
): Promise<RawDelivery | typeof OWNER_ENDED | undefined> {
  for await (const _ of events.deliveries.subscribe([true], signal)) {
    const delivery = handle.peek_delivery(from);
    if (delivery !== undefined) return delivery;
  }
  return signal?.aborted ? undefined : OWNER_ENDED;
}

/**
 * Resolves once the engine has sent everything or the agent is retired. When closing (`isClosing`), it also gives up if
 * the endpoint is offline, and otherwise brings the push subscriptions and the checkpoints up to date.
 *
 * When retiring, it always waits until the engine's sends are stored. It does not wait for messages held back by a
 * recovery, and waits only `LIMIT_WAIT_MS` for those held up by a limit, because either can last for a day or more.
 * It then resolves with whether any messages are still held back.
 */
async function drain(
  { handle, events, push, checkpoints, retired, signal }: OperationContext,
  isClosing: boolean,
): Promise<boolean> {
  const isOffline = () => events.live.state().connection.state === "offline";
  const shouldGiveUp = () => signal?.aborted || retired.aborted || (isClosing && isOffline());
  const limitDeadline = performance.now() + LIMIT_WAIT_MS;
  const hasWork = async (): Promise<boolean> => {
    if (isClosing) return handle.has_unsent_work(true);
    const isHeldUp = events.live.state().limits.length > 0 && performance.now() > limitDeadline;
    return isHeldUp ? handle.has_unstored_send() : handle.has_unsent_work(false);
  };
  while (!shouldGiveUp() && (await hasWork())) await sleep(DRAIN_POLL_MS);
  if (isClosing && !shouldGiveUp()) await Promise.all([push.flush(), checkpoints.flush()]);
  return !isClosing && !shouldGiveUp() && handle.has_unsent_work(true);
}
