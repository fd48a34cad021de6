/**
 * Only one of a store's tabs, the *owner*, runs the engine. This is the endpoint in that page or worker: it opens the wasm module, and
 * passes the calls of all tabs to it. Start at `OPERATIONS`.
 */
import { remoteLogger } from "../rules/log/logger.js";
import { settlementOf } from "../rules/util/settlement.js";
import type { Handle } from "../conclave_web_client.js";
import { fromCore } from "../wasm/core_errors.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { SentPost } from "../rules/types.js";
import type { Activity } from "../rules/users/report_throttle.js";
import type { Host } from "../hosts/host.js";
import { loadStoreCore } from "../hosts/store_core.js";
import { sleep } from "../time/timer.js";
import { INBOX_PAGE_MAX, OWNER_ENDED, type RawDelivery, type Watcher } from "./messages.js";
import { BEGIN } from "./live_state.js";
import type { Connection } from "../backend/transport/connection.js";
import { abortable, linkedController, whenAborted } from "../rules/util/abort.js";
import { dateWait, deleteArrivals, readArrivals } from "./arrivals.js";
import { acknowledge } from "./acknowledge.js";
import { CoreTransport } from "./core_transport.js";
import { createUpload } from "./create_upload.js";
import { askForUserId, listAgents } from "./directory.js";
import { OBJECT_BACKLOG_BYTES } from "./backlog.js";
import type { OpeningListener } from "./early_reads.js";
import { EventHub } from "./event_hub.js";
import { withStoreNamed } from "./name_taken.js";
import { listValues, type RawValue, readValue, writeValue } from "./value_rows.js";
import { isCurrent, migrateValues, readValuesVersion, refusalOf } from "./values_version.js";
import { OpenedReports } from "./opened_reports.js";
import { PushReconciler } from "./push/reconciler.js";
import type { Target } from "./push/rules/recipient_state.js";
import { SendGate } from "./send_gate.js";
import { untilSettled } from "./settled.js";
import { sweep } from "./sweep.js";
import { fetchTimestamp } from "./timestamp.js";
import type { EndpointSettings } from "./settings.js";

/** How often a closing endpoint checks whether everything is sent. */
const DRAIN_POLL_MS = 10;

/** What an operation can use. */
interface Context {
  /** The engine in the wasm module, which runs on this store. */
  readonly handle: Handle;
  readonly events: EventHub;
  readonly connection: Connection;
  readonly transport: CoreTransport;
  readonly push: PushReconciler;
  readonly gate: SendGate;
  /** Only a user's device has them. */
  readonly reports: OpenedReports | undefined;
  readonly host: Host;
  readonly store: string;
  /** Aborts when the agent turns out to be a retired device. */
  readonly retired: AbortSignal;
  /** Aborts when the endpoint has ended. */
  readonly ended: AbortSignal;
  /** Aborts when the caller gives up. */
  readonly signal: AbortSignal | undefined;
}

/**
 * Defines an operation. `checks` has one function for each argument, which converts any value to the argument's type. Arguments
 * may come from another tab, and the module's glue does not check their types.
 */
function operation<Args extends unknown[], Result>(
  checks: { [Index in keyof Args]: (value: unknown) => Args[Index] },
  run: (context: Context, ...args: Args) => Result,
): (context: Context, args: Args) => Result {
  return (context, args) => run(context, ...(checks.map((check, index) => check(args[index])) as Args));
}

const flag = (value: unknown): boolean => value === true;
const strings = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : []);
const activity = (value: unknown): Activity =>
  value === "look" || value === "write" || value === "start" ? value : "leave";
/** A choice about a contact; `Choice` in the engine explains each. The module refuses any other text. */
const choice = String as (value: unknown) => Parameters<Handle["choose"]>[0];

/**
 * Every call that a tab can make. A new method of `Endpoint` needs a line here, and usually a method of `Handle` in Rust. After any
 * change to a name, an argument or a result, raise `PROTOCOL` in `tabs/protocol.ts`.
 */
export const OPERATIONS = {
  send: operation([String, String, String, flag], (context, ...post) => send(context, ...post, undefined)),
  sendOnce: operation([String, String, String, flag, String], (context, ...post) => send(context, ...post)),
  holdSends: operation([], (context) => keepOpen(context, (end) => context.gate.closeUntil(end))),
  announceSends: operation([], (context) => keepOpen(context, (end) => context.gate.delayClosingUntil(end))),
  findSent: operation([String, String], ({ handle }, to, key) => handle.find_sent(to, key)),
  // Reads an unacknowledged message for `Endpoint.inbox`, without taking it from the loop of `Endpoint.messages`.
  peek: operation([Number, flag], (context, from, waits) =>
    waits ? awaitDelivery(context, from) : context.handle.peek(from),
  ),
  peekPage: operation([Number], peekPage),
  agents: operation([String], ({ connection, signal }, after) => listAgents(connection, after, signal)),
  userId: operation([String], ({ connection, signal }, agent) => askForUserId(connection, agent, signal)),
  createUpload: operation([String, Number], ({ connection, signal }, digest, length) =>
    createUpload(connection, digest, length, signal),
  ),
  drain: operation([flag], drain),
  settled: operation([Number], async ({ handle, push, retired, signal }, quietMs) => {
    // A retired device has nothing to wait for.
    const quietFor = async (withStrangers: boolean) => (retired.aborted ? Infinity : handle.quiet_ms(withStrangers));
    const quiet = () => untilSettled(quietFor, quietMs, signal);
    await quiet();
    if (retired.aborted) return;
    // An envelope that comes before its topic has a subscription causes no push, so look again afterwards.
    if (await push.flush()) await quiet();
  }),
  nudge: operation([], ({ handle }) => handle.nudge()),
  subscribe: operation([], ({ handle }) => handle.subscribe()),
  next: operation([Number], ({ handle }, subscription) => handle.next_delivery(subscription)),
  unsubscribe: operation([Number], ({ handle }, subscription) => handle.unsubscribe(subscription)),
  acknowledge: operation([strings], acknowledge),
  readValue: operation([String], ({ handle }, key) => readValue(handle.database(), key)),
  listValues: operation([String, String], ({ handle }, ...page) => listValues(handle.database(), ...page)),
  writeValue: operation(
    [String, String, String, String, flag],
    async ({ handle, events, host }, key, json, expected, othersJson, isExempt) => {
      const others = JSON.parse(othersJson) as RawValue[];
      const bytesMax = isExempt ? Infinity : host.valuesQuota?.bytesMax;
      const values = await writeValue(
        handle.database(),
        [key, json],
        expected,
        others,
        bytesMax,
        host.valuesQuota?.storeBytes,
      );
      if (values[0] !== values[1]) events.changed({ kind: "value", key });
      return values;
    },
  ),
  history: operation([String, String], ({ handle }, address, queryJson) => handle.history(address, queryJson)),
  startViewEvents: operation([], ({ events }) => void (events.hasViews = true)),
  arrivals: operation([String, strings], ({ handle }, ...posts) => readArrivals(handle.database(), ...posts)),
  awaited: operation([String], async ({ handle }, address) => {
    const wait = await handle.awaited(address);
    return wait === null ? undefined : dateWait(handle.database(), address, wait);
  }),
  signHead: operation([String, Number, Number], ({ handle }, conversationId, memberMask, sinceMs) =>
    handle.sign_head(conversationId, memberMask, sinceMs),
  ),
  timestamp: operation([String, strings], ({ handle, connection, signal }, sha256, agentIds) =>
    fetchTimestamp(connection, sha256, agentIds, (line) => handle.is_timestamp(line), signal),
  ),
  invitations: operation([], ({ handle }) => handle.invitations()),
  contacts: operation([], ({ handle }) => handle.contacts()),
  principals: operation([String], ({ handle }, address) => handle.principals(address)),
  preview: operation([String], ({ handle }, address) => handle.preview(address)),
  choose: operation([choice, String], async ({ handle, events }, chosen, address) => {
    await handle.choose(chosen, address);
    events.changed({ kind: "contacts" });
  }),
  forget: operation([String, flag], async ({ handle, events }, address, bars) => {
    await handle.forget(address, bars);
    events.changed({ kind: "contacts" });
    await deleteArrivals(handle.database(), address);
  }),
  conversations: operation([], ({ handle }) => handle.conversations()),
  name: operation([], ({ handle }) => handle.name()),
  card: operation([], ({ handle }) => handle.card()),
  isRegistered: operation([String], async ({ handle }, agent) => (await handle.principal(agent)) !== undefined),
  principal: operation([String], ({ handle }, agent) => handle.principal(agent)),
  registryKey: operation([], ({ handle }) => handle.registry_key()),
  checkRegistryKey: operation([String], ({ handle }, keyJson) => handle.check_registry_key(keyJson)),
  // Fails unless the agent was opened at this URL of the deployment before, or the app has confirmed it.
  admitAddress: operation([String, flag], async ({ handle, push }, address, isConfirmed) => {
    await handle.admit_address(address, isConfirmed);
    // This is the last call of `Endpoint.open`, and `state` must be complete after it.
    await push.loaded;
  }),
  pushServerKey: operation([], ({ push }) => push.serverKey()),
  pushTarget: operation([], ({ push }) => push.target()),
  choosePush: operation([String], ({ push }, targetJson) => push.choose(JSON.parse(targetJson) as Target | null)),
  safetyNumber: operation([String, String], ({ handle, events }, own, other) =>
    handle.pin_key(other).then(() => events.keys.safetyNumber(own, other)),
  ),
  // Ends the agent in this store for `Endpoint.move`. This is not the retirement of a user's device.
  retire: operation([String], ({ handle }, url) => handle.retire(url)),
  clockOffset: operation([], ({ transport }) => transport.clockOffsetMs()),
  statistics: operation([], ({ connection }) => connection.counters.get()),
  clearStatistics: operation([], ({ connection }) => connection.counters.clear()),
  wake: operation([], ({ handle }) => handle.wake()),
  noteActivity: operation([activity], ({ reports }, noted) => reports?.note(noted)),
  markDue: operation([String, String], ({ handle }, topic, sequenceId) => handle.mark_due(topic, BigInt(sequenceId))),
  load: operation([String], async ({ handle }, address) => {
    await handle.conversations(address);
  }),
  catchUp: operation([String], catchUp),
  pushRound: operation([], ({ push }) => push.round()),
  sweep: operation([String], sweep),
  scrub: operation([String], ({ handle }, after) => handle.scrub(after)),
  unloadAll: operation([], ({ handle }) => handle.unload_all()),
};

export type Operation = keyof typeof OPERATIONS;
export type ArgumentsOf<O extends Operation> = Parameters<(typeof OPERATIONS)[O]>[1];
export type ResultOf<O extends Operation> = Exclude<Awaited<ReturnType<(typeof OPERATIONS)[O]>>, typeof OWNER_ENDED>;

/** Opens the store and starts the engine on it. The caller has the store's lock. */
export async function openLocalEndpoint(
  host: Host,
  settings: EndpointSettings,
  connection: Connection,
  onOpening: OpeningListener | undefined,
  signal: AbortSignal,
): Promise<LocalEndpoint> {
  const { name, principalId, store, wasm } = settings;
  const [core, values] = await abortable(
    Promise.all([loadStoreCore(host, wasm), readValuesVersion(host, store)]),
    signal,
  );
  const refusal = refusalOf(values);
  if (refusal !== undefined) throw new ConclaveError(refusal.code, refusal.message);
  const log = connection.log.child(settings.user ?? name);
  const events = new EventHub(host, store, onOpening, log, settings.readsEarly && isCurrent(values));
  const backlogBytes = host.lazy && OBJECT_BACKLOG_BYTES;
  const transport = new CoreTransport(connection.withLog(log), (event) => events.progress(event), backlogBytes);
  // Not raced against the signal: the module stops itself, and has closed the store when this rejects.
  const opening = core.open({ ...settings, vault: host.vault(store) }, transport, events, whenAborted(signal));
  opening.then(() => events.ended.promise).then(transport.close, transport.close);
  const handle = await opening.catch((thrown: unknown) =>
    Promise.reject(withStoreNamed(fromCore(thrown), name, host, store)),
  );
  const push = new PushReconciler(handle, transport, events, host.lazy);
  const { retired } = transport;
  void whenAborted(retired).then(() => events.retired());
  const ending = new AbortController();
  const ended = ending.signal;
  void events.ended.promise.then(() => ending.abort());
  const reports =
    principalId === undefined
      ? undefined
      : new OpenedReports(transport.connection, linkedController(retired, ended).signal);
  transport.onNewInstance = () => reports?.note("restore");
  const endpoint = new LocalEndpoint({
    handle,
    events,
    push,
    gate: new SendGate(),
    reports,
    transport,
    connection: transport.connection,
    host,
    store,
    retired,
    ended,
  });
  await migrateValues(handle.database(), values, host.valuesQuota === undefined, signal).catch(
    async (thrown: unknown) => {
      await endpoint.close();
      throw thrown;
    },
  );
  return endpoint;
}

/** An endpoint that runs in this page or worker. */
export class LocalEndpoint {
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  readonly #pending = new Set<Promise<unknown>>();
  readonly #parts: Omit<Context, "signal">;

  constructor(parts: Omit<Context, "signal">) {
    this.closed = parts.events.ended.promise;
    this.#parts = parts;
  }

  /** Runs a call of any tab. Rejects with a typed error, or with the signal's reason. */
  call(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    const result = abortable(this.#dispatch(operation, args, signal), signal).catch((thrown: unknown) => {
      const error = fromCore(thrown);
      const { storage, failure } = this.#parts.events;
      if (error instanceof ConclaveError) storage.failed(error);
      // The module wraps the failure to store a member's card.
      if (hasCode(error, "persistence-failed") && hasCode(error.cause, "quota-exceeded")) throw error.cause;
      if (failure === undefined || !hasCode(error, "closed")) throw error;
      // A failure closes the store before the tabs learn of it. A call in between must name that failure, as later calls do.
      throw new ConclaveError(failure.code, failure.message, { retryable: false, cause: failure });
    });
    this.#pending.add(result);
    void settlementOf(result).then(() => this.#pending.delete(result));
    return result;
  }

  /** Resolves when every call has settled. An endpoint that has ended settles them all. */
  answered(): Promise<unknown> {
    return Promise.all([...this.#pending].map(settlementOf));
  }

  /** Returns a function that stops watching. `logLevels` may come from another tab. */
  watch(watcher: Watcher, logLevels: readonly unknown[]): () => void {
    const { live, watchers, log } = this.#parts.events;
    watcher([BEGIN, ...live.current()]);
    watchers.add(watcher);
    const stopLogging =
      logLevels.length > 0 ? log.subscribe(remoteLogger(logLevels, (record) => watcher([record]))) : undefined;
    return () => {
      watchers.delete(watcher);
      stopLogging?.();
    };
  }

  /** Resolves when the store is closed. */
  async close(): Promise<void> {
    await this.#parts.handle.close();
    await this.closed;
  }

  async #dispatch(name: string, args: readonly unknown[], signal: AbortSignal | undefined): Promise<unknown> {
    if (!Object.hasOwn(OPERATIONS, name)) {
      throw new ConclaveError(
        "store-locked",
        `the tab that owns this store runs a release without the operation ${name}`,
      );
    }
    const run = OPERATIONS[name as Operation] as (context: Context, args: readonly unknown[]) => unknown;
    return run({ ...this.#parts, signal }, args);
  }
}

/** Fails as soon as the agent is known to be retired, because no post can be certified after that. */
async function send(
  { handle, gate, retired, signal }: Context,
  ...post: [to: string, contentJson: string, postId: string, untilStored: boolean, key: string | undefined]
): Promise<SentPost> {
  try {
    retired.throwIfAborted();
    gate.check();
    return await abortable(handle.send(...post, signal), retired);
  } catch (thrown) {
    throw retired.aborted ? new ConclaveError("device-retired", "this device is retired") : thrown;
  }
}

/** Runs a call that has no answer, so that its tab repeats it to the next owner. `end` resolves when the tab aborts it or is gone. */
async function keepOpen(
  { ended, signal }: Context,
  run: (end: Promise<unknown>) => Promise<void>,
): Promise<typeof OWNER_ENDED> {
  await run(whenAborted(linkedController(signal, ended).signal));
  return OWNER_ENDED;
}

/** Unlike `settled`, this trusts no open stream to be current, and never stops waiting for a stranger's conversation at `address`. */
function catchUp({ handle, transport, signal }: Context, address: string): Promise<void> {
  transport.refreshHeads();
  const poll = async () => {
    // This loads the conversation, also after an eviction. If there is none, its invitation may still be unread.
    const [conversation] = await handle.conversations(address);
    return handle.quiet_ms(conversation?.isFromStranger ?? true);
  };
  return untilSettled(poll, 0, signal);
}

/** The oldest unacknowledged deliveries from this sequence on. */
function peekPage({ handle }: Context, from: number): RawDelivery[] {
  const page: RawDelivery[] = [];
  while (page.length < INBOX_PAGE_MAX) {
    const delivery = handle.peek(from);
    if (delivery === undefined) break;
    page.push(delivery);
    const [, , , sequence] = delivery;
    from = Number(sequence) + 1;
  }
  return page;
}

/** Returns `undefined` if the signal aborts first. */
async function awaitDelivery(
  { handle, events, signal }: Context,
  from: number,
): Promise<RawDelivery | typeof OWNER_ENDED | undefined> {
  for await (const _ of events.deliveries.subscribe([true], signal)) {
    const delivery = handle.peek(from);
    if (delivery !== undefined) return delivery;
  }
  return signal?.aborted ? undefined : OWNER_ENDED;
}

/**
 * Resolves when the engine has sent everything, or when the agent is retired. Before a close, it also gives up while the endpoint is
 * offline, and makes the push subscriptions current. A sign-out does not wait for messages that a recovery holds back, because it
 * would fail for as long as that recovery lasts.
 */
async function drain({ handle, events, push, gate, retired, signal }: Context, isClosing: boolean): Promise<void> {
  const isOffline = () => events.live.state().connection.state === "offline";
  const givesUp = () => signal?.aborted || retired.aborted || (isClosing && isOffline());
  while (!givesUp() && ((!isClosing && gate.isWaitingForTab) || (await handle.has_unsent(isClosing))))
    await sleep(DRAIN_POLL_MS);
  if (isClosing && !givesUp()) await push.flush();
}
