/**
 * The parts behind one `Endpoint`. The public class delegates to them, and the client's other layers reach them through
 * {@link internalsOf}, so that `Endpoint` itself has only the members that apps may use.
 */
import type { Connection } from "../backend/transport/connection.js";
import type { StorageHost } from "../hosts/host.js";
import { isPlatformHost } from "../hosts/select_host.js";
import type { EndpointSettings } from "../owner/settings.js";
import { type ConclaveError, hasCode, invalidOptionsError } from "../rules/errors.js";
import type { Log } from "../rules/log/log.js";
import type { AgentAddress } from "../rules/types.js";
import { LIMITS } from "../rules/view_limits.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import { Clock } from "../time/clock.js";
import { ConversationCache } from "./conversation_cache.js";
import { EventDispatcher } from "./events.js";
import { FileTransfers } from "./files/files.js";
import { createValues, type Values } from "../store/key_value_store.js";
import type { LoginWatcher } from "./login/login_watcher.js";
import { OpeningGate } from "./opening/opening_gate.js";
import { watchReconnectTriggers } from "./opening/reconnect_triggers.js";
import { PendingSends } from "./posts/pending_sends.js";
import { UnloadPrompt } from "./posts/unload_prompt.js";
import type { SealingKeyKeeper } from "./sealing/sealing_key.js";
import { UserActivityWatcher } from "./user_activity_watcher.js";
import { UserRegistry } from "../users/user_registry.js";

/** @internal */
export class EndpointInternals {
  /** The storage and locks of the current platform: a browser, Node or a Durable Object. */
  readonly host: StorageHost;
  readonly settings: EndpointSettings;
  readonly address: AgentAddress;
  /** Sends calls to the engine, in whichever tab or worker it runs. */
  readonly client: EndpointClient;
  /** Tracks the user's login. `undefined` for a named agent and a read-only endpoint. */
  readonly login: LoginWatcher | undefined;
  readonly log: Log;
  readonly clock = new Clock();
  readonly limits = LIMITS;
  /** The progress of opening. `undefined` unless the app received the endpoint in `onReadable`. */
  readonly early: OpeningGate | undefined;
  /** Settles when `Endpoint.open` does. With `onReadable`, the app receives the endpoint before that. */
  readonly opened: Promise<void>;
  /** `Endpoint.values` without the storage quota, for writes that finish work which has already passed its check. */
  readonly exemptValues: Values;
  readonly events: EventDispatcher;
  readonly userRegistry: UserRegistry;
  readonly pendingSends: PendingSends;
  /** Reports when the user is at this device. `undefined` for a named agent and a read-only endpoint. */
  readonly activity: UserActivityWatcher | undefined;
  readonly files: FileTransfers;
  /** Controls which conversations are in memory. `undefined` unless they are loaded lazily, as in a Durable Object. */
  readonly conversationCache: ConversationCache | undefined;
  /** Keeps the sealing key in the store. Set once a page has opened a user's device. */
  sealingKey: SealingKeyKeeper | undefined;
  /** Runs before the app forgets a conversation, and can prevent that. Set by an agent that hands over records. */
  beforeForget: ((agent: AgentAddress) => Promise<void>) | undefined;

  /** The functions that cancel the running timers of `startTimer`. `undefined` once the endpoint has ended. */
  #timers: Set<() => void> | undefined = new Set();
  #failure: ConclaveError | undefined;

  constructor(
    host: StorageHost,
    settings: EndpointSettings,
    client: EndpointClient,
    connection: Connection,
    login?: LoginWatcher,
  ) {
    const address = (this.address = `agent:${settings.name}`);
    this.host = host;
    this.settings = settings;
    this.client = client;
    this.login = login;
    void client.closed.then((failure) => (this.#failure = failure));
    this.log = client.log;
    this.early = client instanceof OpeningGate ? client : undefined;
    this.opened = this.early?.opened ?? Promise.resolve();
    this.exemptValues = createValues(client, true);
    this.events = new EventDispatcher(client, address, host.lazy !== undefined);
    this.userRegistry = new UserRegistry(client, connection, address);
    this.pendingSends = new PendingSends(client);
    this.activity = settings.user === undefined || client.isReadOnly ? undefined : new UserActivityWatcher(client);
    this.files = new FileTransfers(host, settings.store, client, connection);
    this.conversationCache = host.lazy && new ConversationCache(client);

    this.events.listen((event) => event.kind === "post" && this.pendingSends.onStored(event.postId));
    const unloadPrompt = new UnloadPrompt(() => this.events.state());
    this.events.listen((event) => unloadPrompt.onEvent(event));
    void client.closed.then(() => {
      unloadPrompt.reset();
      for (const cancel of this.#timers ?? []) cancel();
      this.#timers = undefined;
    });
    if (isPlatformHost(host)) watchReconnectTriggers(client);
  }

  /** Whether the user's content must be hidden. An endpoint may learn of a sign-out only from its final error. */
  get isSignedOut(): boolean {
    const wasEnded = this.settings.user !== undefined && hasCode(this.#failure, "unauthenticated", "sealed");
    return wasEnded || this.login?.isSignedOut === true;
  }

  /**
   * Starts a timer that ends with the endpoint, so that it cannot keep a program alive. Returns its cancel function.
   */
  startTimer(run: () => void, delayMs: number): () => void {
    const timers = this.#timers;
    if (timers === undefined) return () => undefined;
    const cancel = this.clock.startTimer(() => timers.delete(cancel) && run(), delayMs);
    timers.add(cancel);
    return () => {
      if (timers.delete(cancel)) cancel();
    };
  }
}

/** A registered symbol, so that it also matches if a bundler gives each entry point its own copy of this module. */
const INTERNALS = /* @__PURE__ */ Symbol.for("conclave.internals");

/** Stands in for `Endpoint`, which this file cannot import without a cycle. */
interface AnyEndpoint {
  readonly address: AgentAddress;
  readonly [INTERNALS]?: () => EndpointInternals;
}

/** @internal Stores the internals behind a function, because a deep Proxy such as Vue's would wrap a plain property. */
export function attachInternals(endpoint: AnyEndpoint, internals: EndpointInternals): void {
  Object.defineProperty(endpoint, INTERNALS, { value: () => internals, configurable: true });
}

/** @internal */
export const hasInternals = (value: object): boolean => INTERNALS in value;

/**
 * @internal Returns an endpoint's internals, or throws `invalid-options` if an untyped caller passed something else.
 */
export function internalsOf(endpoint: AnyEndpoint): EndpointInternals {
  const internals = endpoint?.[INTERNALS]?.();
  if (internals === undefined) throw invalidOptionsError("the first argument is not an endpoint");
  return internals;
}
