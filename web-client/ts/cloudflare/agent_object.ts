/**
 * `AgentObject` is the public base class for running an agent in a Cloudflare Durable Object, so that it costs nothing
 * while it waits for posts. Start at `#handleWebhook` and `alarm`.
 *
 * The agent is normally asleep, meaning that its endpoint is closed. When a post arrives, the deployment calls a
 * webhook, which records the topic and sets the object's alarm. The alarm, or a call from the app, creates an
 * `AwakeAgent`, which opens the endpoint, handles the pending work, and closes the endpoint again once it is idle. Each
 * such period of activity is called an *opening*.
 */
import { DurableObject } from "cloudflare:workers";
import { hasCode, invalidOptionsError, unavailableError } from "../rules/errors.js";
import { errorFields } from "../rules/log/line.js";
import wasm from "../conclave_web_client_bg.wasm";
import type { Endpoint, EndpointOptions, OpenOptions } from "../endpoint/endpoint.js";
import { createLog } from "../endpoint/log.js";
import { openInDurableObject } from "../endpoint/open_variants.js";
import type { DeploymentOptions } from "../endpoint/opening/open_options.js";
import { sleepOrThrow } from "../time/timer.js";
import type { AgentAddress, Message, UserAddress } from "../rules/types.js";
import { isUrl } from "../rules/util/type_guards.js";
import type { Reply } from "../agents/reply.js";
import type { MessageContext } from "../agents/types.js";
import { type AgentLink, agentLinks } from "./approvals/agent_link.js";
import { type AgentComponents, AwakeAgent, type OpenedEndpoint } from "./awake_agent.js";
import { getAwakeAgentMap } from "./awake_agent_map.js";
import { AgentSuccessionStore } from "./agent_succession_store.js";
import { restartMaintenance } from "./maintenance.js";
import { loopbackBackendOptions } from "./loopback_backend.js";
import { PendingWebhooks } from "./pending_webhooks.js";
import { answerOperator, type OperatedAgent } from "./operator_calls.js";
import type { OperatorCall } from "./operator_route.js";
import { FLUSH_ROUNDS_MAX, RecordQueue } from "./record_queue.js";
import type { ConversationRecord, RecordContext } from "./record_types.js";
import { type JsonResponse, respondWith } from "./rules/json_response.js";
import { nameTakenError, parseFormerNames } from "./rules/agent_succession.js";
import { AlarmSchedule } from "./alarm_schedule.js";
import type { TimerContext } from "./timer_context.js";
import { Timers } from "./timers.js";
import { parseWebhookPayload, readVerifiedBody } from "./webhook.js";

const IDENTITY_KEY = "conclave.identity";
const SIGNING_KEY_BYTES = 32;

/**
 * How long one alarm handler keeps polling before the next alarm takes over. The runtime kills a handler after 15
 * minutes.
 */
const ALARM_MS_MAX = 300_000;

/** How often the alarm polls for due maintenance while the agent is open. */
const POLL_MS = 10_000;

const noTimerHandlerError = () => invalidOptionsError("timers require an `onTimer` method");

/** The object's own name and webhook key, persisted the first time it is used. */
interface ObjectIdentity {
  /** The object's name, stored because the runtime does not always provide it. */
  readonly objectName: string;
  /** The key with which the deployment signs its webhooks to this object. */
  readonly signingKey: Uint8Array<ArrayBuffer>;
}

/**
 * The subset of the `Endpoint.open` options that applies in a Durable Object. If `url` and `webhook` are omitted, the
 * agent uses the backend in its own Worker, and its name defaults to the object's name.
 */
export type AgentOptions = Omit<
  EndpointOptions,
  "name" | "store" | "storageName" | "share" | "worker" | "wasm" | "sleeps" | "readOnly"
> & {
  /**
   * The names of the agents that this one replaces, after a lost, restored or full store or a stolen key. The successor
   * gets a new key and a new store. A former agent's store is deleted after 30 days, and its name can never be opened
   * again. Without this option, changing `name` is an error.
   */
  readonly previousNames?: readonly string[];
  /**
   * The maximum number of concurrent `onMessage` and `onTimer` calls. The default is 1. Raise it if a handler waits for
   * something slow, such as a language model. As with `serve`, each conversation's messages are handled in order, and
   * no user or agent has more than one message in progress.
   *
   * With a value above 1, other handlers can change the object's storage at every `await`. Messages that an object
   * reset interrupts are retried concurrently the first time, and one at a time after that.
   */
  readonly concurrency?: number;
} & (
    | (DeploymentOptions & {
        readonly name: string;
        /**
         * The URL at which your Worker forwards requests to this object's `fetch`. The deployment's operator must allow
         * its domain.
         */
        readonly webhook: string | URL;
      })
    | { readonly name?: string; readonly url?: never; readonly backend?: never; readonly webhook?: never }
  );

/**
 * An agent that runs in a SQLite-backed Durable Object, and sleeps until the deployment's webhook notifies it of a
 * post. It registers on first use, or in {@link AgentObject.start}. The class reserves the object's alarm, and all keys
 * and tables whose names start with `conclave`. **Do not override `alarm`, or call the storage's `setAlarm` or
 * `deleteAlarm`:** the agent could fail to wake up. Use {@link AgentObject.setTimer} instead.
 *
 * **Never restore the object's storage to an earlier point in time:** the agent could sign two different posts for the
 * same position.
 *
 * The agent's name is unclaimed until it registers. Under the Registry's `open` policy, someone else could claim the
 * name first and use it to write to your users, so use the `token` policy or reserve the name. If the object's storage
 * is lost or rolled back, continue with a successor: choose a new name, and list the old one in `previousNames`.
 *
 * Call the `protected` methods from your own methods, and check in your Worker that the caller is authorised to use
 * them.
 *
 * @example
 * ```ts
 * export class Shouter extends AgentObject<Env> {
 *   protected onMessage(message: Message) {
 *     return contentText(message.content).toUpperCase();
 *   }
 * }
 * ```
 */
export abstract class AgentObject<Env = unknown> extends DurableObject<Env> {
  /** Which agent this object runs, and which agents it has run before. */
  readonly #agentHistory = new AgentSuccessionStore(this.ctx.storage);
  readonly #schedule = new AlarmSchedule(this.ctx.storage);
  readonly #timers = new Timers(this.ctx.storage, (name, context) => {
    // A stored timer can outlive `onTimer`, which a later deploy may have removed from the app's class.
    if (this.onTimer === undefined) throw noTimerHandlerError();
    return this.onTimer(name, context);
  });
  readonly #records = new RecordQueue(this.ctx.storage, (record, context) => this.onRecord?.(record, context));
  /** The running agent, or `undefined` while it is asleep. */
  #awake: AwakeAgent | undefined;
  /** The agent name used in the most recent attempt to open, even if that attempt failed. */
  #triedName: string | undefined;
  /** The agent's log. Each time the agent opens, this is replaced with one that writes to the app's `logger`. */
  #log = createLog(undefined, this.ctx.id.name);

  readonly #link: AgentLink = {
    storage: this.ctx.storage,
    withEndpoint: (action) => this.withEndpoint(action),
    // The call is asynchronous, so that an exception thrown by the app's `onError` cannot stop the agent.
    onError: (error, ids) => void Promise.resolve().then(() => this.onError(error, ids)),
  };

  /** @internal Apps see the `DurableObject` constructor instead. */
  constructor(ctx: unknown, env: Env) {
    super(ctx, env);
    // After a hot reload, the previous instance's agent may still be open. Close it, because it runs stale code and
    // would miss this instance's webhooks and timers.
    getAwakeAgentMap().get(this.ctx.id)?.giveWay();
    agentLinks.set(this, this.#link);
  }

  /**
   * Returns the agent's options. Called each time the agent wakes, with the name that was passed to `getByName`, or
   * with the object's id if it has no name. Override it if the backend is not in this Worker, or to set other options.
   */
  protected options(objectName: string): AgentOptions | Promise<AgentOptions> {
    return { name: objectName };
  }

  /**
   * Handles a certified message and optionally returns a reply. It is called like the handler of `serve` in
   * `@conclave/client/app`: for one message at a time, unless `options` sets a higher `concurrency`.
   *
   * Each message gets at most one reply, which is posted to the same conversation. However, the message is redelivered
   * if this method throws, or if the object is reset before the reply is stored. After three resets during this method,
   * redelivery is delayed by ten minutes, with exponential backoff after that.
   *
   * Messages from a device are dropped once the agent learns that the device is retired or suspended, which takes up to
   * a minute if the Registry is reachable. With `newDevices: "ask"`, messages from a new device are held until the
   * device is accepted.
   *
   * A call times out after five minutes, including any time spent waiting for a `concurrency` slot held by `onTimer`.
   * After this method throws, the same sender's later messages in that conversation are held back, while other senders
   * are still served.
   *
   * If the reply cannot be sent, the error is passed to `onError` once and the message is acknowledged. If the reply is
   * invalid but not empty, for example because it exceeds 32 KiB, the sender receives a short apology instead.
   */
  protected onMessage?(message: Message, context: MessageContext): Reply | Promise<Reply>;

  /**
   * Handles a timer set with {@link AgentObject.setTimer} when it falls due. The timer is deleted when this method
   * returns, unless it has been set again.
   *
   * Timers fire one at a time, earliest first. Each occupies one of the `concurrency` slots, so by default this method
   * never runs concurrently with `onMessage`. However, a timer can fire before an earlier post has been delivered to
   * `onMessage`. Before making a decision about a conversation, await the context's `catchUp` and then read the
   * history.
   *
   * If this method throws, takes more than a minute, or is interrupted by an object reset, the timer is retried after
   * ten seconds, with exponential backoff after that. After 15 attempts (about a day) it is retried daily, and
   * `conclave operate status` reports it. If more than 1,000 timers are in that state, the one that has failed most
   * often is deleted. Each error and each such deletion is reported to `onError`.
   */
  protected onTimer?(name: string, context: TimerContext): void | Promise<void>;

  /**
   * Receives a conversation's evidence soon after its posts are certified, including the agent's own. Store
   * `record.file` under `record.name`, and each of `record.files` under its hash, outside this object. To act on a
   * post, check that it `isNew` and `isReliable`, and make the action idempotent by your own id for it, such
   * as an offer's. A post's `hash` will not do, because the same offer can be posted and accepted twice.
   *
   * The first post after a pause gets a record within seconds. A conversation's records are then at least 5 to 55
   * seconds apart, depending on its length, and the last post always gets one. When you first add this method, it is
   * called for every existing conversation, with all posts marked as new.
   *
   * Calls run one at a time, and do not occupy a `concurrency` slot. If this method throws, takes more than a minute,
   * or is interrupted by an object reset, it is retried after ten seconds, with exponential backoff up to a day, until
   * it returns. Each error is reported to `onError`, and `conclave operate status` reports a record that keeps failing.
   * Stop writing when `context.signal` aborts, or a call that has timed out could overwrite a later record.
   *
   * `endpoint.forget` hands over the conversation's pending records first. Inside this method, call it only on
   * `context.endpoint`, where it fails while a later post has no record. A successor drops the pending records and
   * reports their number to `onError`, so call `pause` before you deploy one.
   *
   * @example
   * ```ts
   * protected async onRecord({ name, file, files }: ConversationRecord) {
   *   for (const { sha256, blob } of files) await this.env.BUCKET.put(`files/${sha256}`, blob);
   *   await this.env.BUCKET.put(`records/${name}`, file);
   * }
   * ```
   */
  protected onRecord?(record: ConversationRecord, context: RecordContext): void | Promise<void>;

  /**
   * Deletes the app's own data about a user. `conclave operate erase-user` calls it after the agent has deleted that
   * user's direct conversations, and after any running `onMessage` or `onRecord` call for them has finished or timed
   * out. It does not occupy a `concurrency` slot, so timers and handlers for other users can run concurrently. Groups
   * are kept, so a later record of one still has the user's posts.
   *
   * **It must be idempotent,** and may be called for a user that the app has never seen. If it throws or takes more
   * than 20 seconds, the command fails and does not report the user as erased.
   *
   * @example
   * ```ts
   * protected onErase(user: UserAddress) {
   *   this.ctx.storage.kv.delete(`profile:${user}`);
   * }
   * ```
   */
  protected onErase?(user: UserAddress): void | Promise<void>;

  /**
   * Schedules a call to `onTimer` at or after `at`, replacing any timer with the same name. A numeric `at` is in
   * milliseconds since the epoch. The timer fires at least once, even across resets and deploys, and the agent can
   * sleep in the meantime. It does not wake an agent that has been paused with `pause`.
   *
   * Timers belong to the object, like your own keys in its storage: a successor agent inherits them, and erasing a user
   * does not delete any. The name of a failing timer is logged, so do not put personal data in it.
   *
   * @throws `resource-exhausted` if the object already has 1,000 other timers, not counting those that are retried
   *   daily. `invalid-options` if the time is invalid, the class has no `onTimer`, or the name is empty, longer than
   *   256 characters or not well-formed Unicode.
   */
  protected async setTimer(name: string, at: number | Date): Promise<void> {
    if (this.onTimer === undefined) throw noTimerHandlerError();
    this.#timers.set(name, at);
    if (this.#awake?.isClosing === false) return;
    // The alarm handler does not open the agent unless an identity is stored.
    if (this.#identity() === undefined) this.#createIdentity();
    await this.#schedule.onTimerSet(Number(at));
  }

  /**
   * Deletes a timer, if it exists. An `onTimer` call that has already started runs to completion, but is not retried.
   *
   * @throws `invalid-options` for a name that {@link AgentObject.setTimer} would reject.
   */
  protected deleteTimer(name: string): void {
    this.#timers.delete(name);
  }

  /**
   * Reports an error, by default to the `logger` from `options`. Called when opening the agent, handling a message or
   * firing a timer fails (an alarm retries each of these), when a reply is permanently undeliverable, when a limit
   * blocks the agent, and when the object's storage is filling up.
   *
   * `ids` identifies what failed, such as a message. Pass it on if you call `super.onError`.
   */
  protected onError(
    error: unknown,
    ids?: Readonly<Record<string, string | number | boolean | null | undefined>>,
  ): void {
    this.#log.error("agent failed", { ...ids, ...errorFields(error) });
  }

  /**
   * Registers the agent's name and webhook, and returns its address. Also resumes an agent that was paused with
   * `pause`. Idempotent.
   *
   * @throws the errors of `Endpoint.open` and `Endpoint.enablePush`.
   */
  start(): Promise<AgentAddress> {
    this.#schedule.resume();
    return this.#withOpenAgent(({ endpoint, webhook }) => endpoint.enablePush(webhook).then(() => endpoint.address));
  }

  /**
   * Pauses the agent until the next `start`, so that posts, timers and daily maintenance no longer wake it. Its key and
   * histories are kept, and both incoming posts and its own unsent posts are held. Calling `withEndpoint` still opens
   * the agent, which then works as usual until it is idle. Idempotent.
   *
   * Resolves once the agent has closed, after which it is safe to call `ctx.storage.deleteAll()`. A `withEndpoint` call
   * in progress fails with `closed`. The agent closes only after every running `onMessage` and `onTimer` call has
   * returned, so do not await this method inside them, or inside `onRecord`.
   *
   * If the class has an `onRecord`, every pending record is handed over first, and each attachment is tried at least
   * once. If this method rejects, a record is still pending, so do not delete the storage.
   *
   * @throws the errors of `Endpoint.open` and `onRecord`, or `unavailable` if the Registry provides no checkpoint
   *   or timestamp, or posts keep arriving.
   */
  async pause(): Promise<void> {
    const records = this.#records;
    const hasRecords = this.onRecord !== undefined && this.#identity() !== undefined;
    if (!hasRecords || (this.#awake === undefined && !records.mayBeBehind && records.dueAt === Infinity))
      return this.#close();
    for (let round = 0; round < FLUSH_ROUNDS_MAX; round += 1) {
      await this.#withOpenAgent((opened) => records.flush(opened));
      await this.#close();
      if (!records.mayBeBehind) return;
    }
    throw unavailableError("the agent is paused, but its latest posts have no record yet");
  }

  /** Marks the agent as paused, and waits for it to close. */
  async #close(): Promise<void> {
    const agent = getAwakeAgentMap().get(this.ctx.id);
    this.#schedule.pause(agent !== undefined);
    agent?.giveWay();
    await agent?.closed;
  }

  /**
   * Runs `action` with the agent's endpoint, waking the agent if necessary and keeping it open until `action` finishes.
   * Do not retain the endpoint, close it, or read its `messages()`.
   *
   * @throws the errors of `Endpoint.open` and of `action`.
   */
  protected withEndpoint<T>(action: (endpoint: Endpoint) => T | Promise<T>): Promise<T> {
    return this.#withOpenAgent(({ endpoint }) => action(endpoint));
  }

  /** Handles the deployment's webhook. Any other request has no effect, and receives status 401 or 404. */
  fetch(request: Request): Promise<Response> {
    return this.#handleWebhook(request);
  }

  /** @internal Handles a webhook from a backend in the same Worker, and resolves with the HTTP status. */
  async conclaveWebhook(request: Request): Promise<number> {
    return (await this.#handleWebhook(request)).status;
  }

  /** @internal Handles a call that `routeOperator` has authenticated. */
  conclaveOperate(call: OperatorCall): Promise<JsonResponse> {
    const agent: OperatedAgent = {
      ...this.#link,
      timers: this.#timers,
      records: this.#records,
      hasOnRecord: this.onRecord !== undefined,
      name: () => this.#agentHistory.currentName ?? this.#triedName,
      withOpenAgent: (action) => this.#withOpenAgent(action),
      onErase: (user) => this.onErase?.(user),
    };
    return respondWith(() => answerOperator(agent, call));
  }

  async #handleWebhook(request: Request): Promise<Response> {
    const identity = this.#identity();
    if (identity === undefined) return new Response(null, { status: 404 });
    const body = await readVerifiedBody(identity.signingKey, request);
    if (body === undefined) return new Response(null, { status: 401 });
    const pushed = parseWebhookPayload(body);
    if (pushed !== undefined) new PendingWebhooks(this.ctx.storage).add(pushed);
    if (this.#awake?.isClosing === false) this.#awake.onWebhook();
    else this.#schedule.onWebhook();
    return new Response(null, { status: 204 });
  }

  /**
   * Opens the agent, and keeps running while it is open, because the runtime evicts an object that is not handling any
   * event. **Do not override this method:** implement `onTimer` instead.
   */
  async alarm(): Promise<void> {
    // A missing identity means that the app has deleted the object's storage.
    if (this.#identity() === undefined) return;
    // An alarm that fired while `pause` was closing the agent must not reopen it.
    if (this.#awake?.isClosing) await this.#awake.closed;
    if (this.#schedule.isFullyPaused) return;
    const over = new AbortController();
    const before = this.#awake;
    await this.#withAwakeAgent(async (agent) => {
      // A newly opened agent has already set the next alarm, and each `setAlarm` is billed as a row write.
      if (agent === before) this.#schedule.rearmWatchdog();
      for (let polls = 0; polls < ALARM_MS_MAX / POLL_MS; polls += 1) {
        if (await agent.runMaintenance()) return this.#schedule.wakeNow();
        await Promise.race([agent.closed, sleepOrThrow(POLL_MS, over.signal)]);
        if (agent.isClosing) return agent.closed;
      }
      this.#schedule.resetCrashBackoff();
    }).finally(() => over.abort());
  }

  #withOpenAgent<T>(action: (opened: AgentComponents) => T | Promise<T>): Promise<T> {
    return this.#withAwakeAgent((agent) => agent.withComponents(action));
  }

  /**
   * Calls `work` with an agent that is opening or open, waking one if necessary. If the current agent is closing or
   * belongs to an earlier instance of this object, waits for it to close first.
   */
  async #withAwakeAgent<T>(work: (agent: AwakeAgent) => Promise<T>): Promise<T> {
    while (this.#awake?.isClosing !== false) {
      const other = getAwakeAgentMap().get(this.ctx.id);
      if (other === undefined) return work(this.#wake());
      if (other !== this.#awake) other.giveWay();
      await other.closed;
    }
    return work(this.#awake);
  }

  #wake(): AwakeAgent {
    const records = this.onRecord && this.#records;
    const agent = new AwakeAgent(this.#schedule, this.ctx.storage, {
      onMessage: (message, context) => this.onMessage?.(message, context),
      queues: () => [this.#link.approvals?.queue, this.#timers, records].filter((queue) => queue !== undefined),
      records,
      onError: this.#link.onError,
    });
    // Drop the references to the agent so that its wasm instance can be freed. This callback is registered first, so it
    // runs before anything else that awaits `closed`.
    void agent.closed.then(() => {
      this.#awake = undefined;
      getAwakeAgentMap().delete(this.ctx.id);
    });
    getAwakeAgentMap().set(this.ctx.id, agent);
    this.#awake = agent;
    agent.start(() => this.#open());
    return agent;
  }

  async #open(): Promise<OpenedEndpoint> {
    const { storage } = this.ctx;
    const { objectName, signingKey } = this.#identity() ?? this.#createIdentity();
    const { previousNames, concurrency = 1, ...given } = await this.options(objectName);
    const name = given.name ?? objectName;
    this.#triedName = name;
    this.#log = createLog(given.logger, name);
    if (!Number.isSafeInteger(concurrency) || concurrency < 1)
      throw invalidOptionsError(`\`concurrency\` must be a positive integer, got ${String(concurrency)}`);
    const isOwn = (given.url ?? given.backend ?? given.webhook) === undefined;
    const { webhook: url, ...options } = { ...given, ...(isOwn && loopbackBackendOptions(this.ctx, name)) };
    if (typeof url !== "string" && !isUrl(url)) throw invalidOptionsError("`webhook` is not a URL");
    const agent = this.#agentHistory.selectAgentStore(name, parseFormerNames(name, previousNames));
    const endpoint = await openInDurableObject(
      storage,
      { ...options, wasm } as OpenOptions,
      this.#link.onError,
      agent.prefix,
    ).catch((thrown: unknown) => {
      throw hasCode(thrown, "name-taken") ? nameTakenError(name, thrown) : thrown;
    });
    try {
      // An agent with a new name (see `previousNames`) replaces the old one only after it has opened successfully, so a
      // mistyped name destroys nothing.
      if (this.#agentHistory.recordOpened(agent, Date.now())) {
        restartMaintenance(storage);
        const dropped = this.#records.clear();
        const loss = `the former agent's pending records were dropped, for ${dropped} of its conversations`;
        if (dropped > 0) this.#link.onError(new Error(loss));
      }
      this.#link.approvals?.queue.takeOverTimers();
      return { endpoint, webhook: { url, signingKey }, admitsAll: (given.accept ?? "all") === "all", concurrency };
    } catch (thrown) {
      await endpoint.close();
      throw thrown;
    }
  }

  #identity(): ObjectIdentity | undefined {
    return this.ctx.storage.kv.get<ObjectIdentity>(IDENTITY_KEY);
  }

  #createIdentity(): ObjectIdentity {
    const { id, storage } = this.ctx;
    const signingKey = crypto.getRandomValues(new Uint8Array(SIGNING_KEY_BYTES));
    const identity = { objectName: id.name ?? id.toString(), signingKey };
    storage.kv.put(IDENTITY_KEY, identity);
    return identity;
  }
}
