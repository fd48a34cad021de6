import { fromCore } from "../core_errors.js";
import { ConclaveError, OpenError, SendError } from "../errors.js";
import { loadStoreCore } from "../host/store_core.js";
import { BEGIN } from "../tabs/live_state.js";
import { abortable, following, whenAborted } from "../util/abort.js";
import { CoreTransport } from "./core_transport.js";
import { createUpload } from "./create_upload.js";
import { askForUserId, listAgents } from "./directory.js";
import { EventHub } from "./event_hub.js";
import { withStoreNamed } from "./name_taken.js";
import { listNotes, readNote, writeNote } from "./note_rows.js";
import { reportOpened } from "./opened_reports.js";
import { PushFollower } from "./push/follower.js";
import { untilSettled } from "./settled.js";
import { CheckerPool } from "./stored_records/pool.js";
import { fetchTimestamp } from "./timestamp.js";
/** How often a closing endpoint looks whether its outbox is empty. */
const DRAIN_POLL_MS = 10;
/**
 * Defines an operation. `checks` has one function for each argument, which converts any value to the argument's type. Arguments
 * may come from another tab, and the module's glue does not check their types.
 */
function operation(checks, run) {
  return (context, args) => run(context, ...checks.map((check, index) => check(args[index])));
}
const flag = (value) => value === true;
/** The module refuses any other text. */
const choice = String;
/** Every request that a tab can make. A new method of `Endpoint` needs a line here, and usually a method of `Handle` in Rust. */
const OPERATIONS = {
  send: operation([String, String, String], (context, to, contentJson, postId) =>
    send(context, to, contentJson, postId, undefined),
  ),
  sendOnce: operation([String, String, String, String], send),
  findSent: operation([String, String], ({ handle }, to, key) => handle.find_sent(to, key)),
  peek: operation([Number, flag], (context, from, waits) =>
    waits ? awaitDelivery(context, from) : context.handle.peek(from),
  ),
  agents: operation([String], ({ connection, signal }, after) => listAgents(connection, after, signal)),
  userId: operation([String], ({ connection, signal }, agent) => askForUserId(connection, agent, signal)),
  createUpload: operation([String, Number], ({ connection, signal }, digest, length) =>
    createUpload(connection, digest, length, signal),
  ),
  drain: operation([], drain),
  settled: operation([Number], async ({ handle, push, retired, signal }, quietMs) => {
    // A retired device has nothing to wait for.
    const quietFor = async (withStrangers) => (retired.aborted ? Infinity : handle.quiet_ms(withStrangers));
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
  acknowledge: operation([String], async ({ handle, events }, id) => {
    await handle.acknowledge(id);
    events.changed({ kind: "acknowledgment", id });
  }),
  readNote: operation([String], ({ handle }, key) => readNote(handle.database(), key)),
  listNotes: operation([String, String], ({ handle }, prefix, after) => listNotes(handle.database(), prefix, after)),
  writeNote: operation([String, String, String], async ({ handle, events }, key, json, expected) => {
    const values = await writeNote(handle.database(), [key, json], expected);
    if (values[0] !== values[1]) events.changed({ kind: "note", key });
    return values;
  }),
  history: operation([String, String], ({ handle }, address, queryJson) => handle.history(address, queryJson)),
  signHead: operation([String, Number, Number], ({ handle }, conversationId, placesToAsk, sinceMs) =>
    handle.sign_head(conversationId, placesToAsk, sinceMs),
  ),
  timestamp: operation([String], ({ handle, connection, signal }, sha256) =>
    fetchTimestamp(connection, sha256, (line) => handle.is_timestamp(line), signal),
  ),
  requests: operation([], ({ handle }) => handle.requests()),
  contacts: operation([], ({ handle }) => handle.contacts()),
  preview: operation([String], ({ handle }, address) => handle.preview(address)),
  choose: operation([choice, String], async ({ handle, events }, chosen, address) => {
    await handle.choose(chosen, address);
    events.changed({ kind: "contacts" });
  }),
  conversations: operation([], ({ handle }) => handle.conversations()),
  name: operation([], ({ handle }) => handle.name()),
  isRegistered: operation([String], async ({ handle }, agent) => (await handle.principal(agent)) !== undefined),
  principal: operation([String], ({ handle }, agent) => handle.principal(agent)),
  registryKey: operation([], ({ handle }) => handle.registry_key()),
  checkRegistryKey: operation([String], ({ handle }, keyJson) => handle.check_registry_key(keyJson)),
  admitAddress: operation([String, flag], async ({ handle, push }, address, isConfirmed) => {
    await handle.admit_address(address, isConfirmed);
    // This is the last request of an opening, and `state` must be complete after it.
    await push.loaded;
  }),
  pushServerKey: operation([], ({ push }) => push.serverKey()),
  choosePush: operation([String], ({ push }, targetJson) => push.choose(JSON.parse(targetJson))),
  safetyNumber: operation([String, String], ({ handle, events }, own, other) =>
    handle.pin_key(other).then(() => events.keys.safetyNumber(own, other)),
  ),
  retire: operation([String], ({ handle }, url) => handle.retire(url)),
  clockOffset: operation([], ({ connection }) => connection.clockOffsetMs),
  statistics: operation([], ({ connection }) => connection.counters.get()),
  clearStatistics: operation([], ({ connection }) => connection.counters.clear()),
  wake: operation([], ({ handle }) => handle.wake()),
};
/** The options of a tab that runs the endpoint itself whenever it owns the store. */
export function tabOptions(host, settings, connection, onOpening, startThreads) {
  const { name, principalId, fingerprint, store, isShared, wasm } = settings;
  const run = async (signal) => {
    const module = await abortable(loadStoreCore(host, wasm), signal);
    const pool = new CheckerPool(startThreads);
    const events = new EventHub(host, store, onOpening, pool);
    const transport = new CoreTransport(connection, (event) => events.progress(event));
    // Not raced against the signal: the module stops itself, and has closed the store when this rejects.
    const opening = module.open({ ...settings, vault: host.vault(store) }, transport, events, whenAborted(signal));
    opening.then(() => events.ended.promise).then(transport.close, transport.close);
    const handle = await opening
      .finally(() => pool.close())
      .catch((thrown) => Promise.reject(withStoreNamed(fromCore(thrown), name, host, store)));
    const push = new PushFollower(handle, transport.connection, events);
    const { retired } = transport;
    void whenAborted(retired).then(() => events.retired());
    if (principalId !== undefined) {
      const reporting = following(retired);
      void events.ended.promise.then(() => reporting.abort());
      void reportOpened(transport.connection, reporting.signal);
    }
    return new LocalEndpoint({ handle, events, push, connection: transport.connection, host, store, retired });
  };
  return { host, store, agent: { name: principalId ?? name, registryKey: fingerprint }, isShared, run };
}
/** An endpoint that runs in this page or worker. */
export class LocalEndpoint {
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  closed;
  #pending = new Set();
  #parts;
  constructor(parts) {
    this.closed = parts.events.ended.promise;
    this.#parts = parts;
  }
  /** Runs a request of any tab. Rejects with a typed error, or with the signal's reason. */
  request(operation, args, signal) {
    const result = abortable(this.#dispatch(operation, args, signal), signal).catch((thrown) => {
      const error = fromCore(thrown);
      if (error instanceof ConclaveError) this.#parts.events.storage.failed(error);
      throw error;
    });
    this.#pending.add(result);
    const forget = () => void this.#pending.delete(result);
    result.then(forget, forget);
    return result;
  }
  /** Resolves when every request has settled. An endpoint that has ended settles them all. */
  answered() {
    return Promise.allSettled(this.#pending);
  }
  /** Returns a function that stops watching. */
  watch(watcher) {
    watcher([BEGIN, ...this.#parts.events.live.current()]);
    this.#parts.events.watchers.add(watcher);
    return () => this.#parts.events.watchers.delete(watcher);
  }
  /** Resolves when the store is closed. */
  async close() {
    await this.#parts.handle.close();
    await this.closed;
  }
  async #dispatch(name, args, signal) {
    if (!Object.hasOwn(OPERATIONS, name)) {
      throw new OpenError(
        "incompatible-owner",
        `the tab that owns this store runs a release without the operation ${name}`,
      );
    }
    const run = OPERATIONS[name];
    return run({ ...this.#parts, signal }, args);
  }
}
/** Fails as soon as the agent is known to be retired, because no post can be certified after that. */
async function send({ handle, retired, signal }, ...post) {
  try {
    retired.throwIfAborted();
    return await abortable(handle.send(...post, signal), retired);
  } catch (thrown) {
    throw retired.aborted ? new SendError("device-retired", "this device is retired") : thrown;
  }
}
/** Returns `undefined` if the signal aborts or the endpoint ends first. */
async function awaitDelivery({ handle, events, signal }, from) {
  for await (const _ of events.deliveries.subscribe([true], signal)) {
    const delivery = handle.peek(from);
    if (delivery !== undefined) return delivery;
  }
  return undefined;
}
/** Resolves when the outbox is empty and the push subscriptions are current, or when nothing can be sent. */
async function drain({ handle, events, push, signal }) {
  while (
    signal?.aborted !== true &&
    events.live.state().connection.state !== "offline" &&
    (await handle.unsent()) > 0
  ) {
    await new Promise((resolve) => setTimeout(resolve, DRAIN_POLL_MS));
  }
  if (events.live.state().connection.state !== "offline") await push.flush();
}
