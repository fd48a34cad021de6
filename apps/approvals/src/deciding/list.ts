/**
 * A page needs the received requests for approval as one list that is always current. This class is that list, behind `approvals` and
 * `useApprovals`. Start at `#read`.
 *
 * A `RequestReceiver` writes incoming requests to the store, and a `History` the ended ones. After each change, this class builds a new
 * snapshot from the store, and rereads only the changed records.
 * While a page shows the list, a `ClickGuard` disables the buttons of a row that has just moved.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import type { Live, LoadState } from "@conclave/client/app";
import {
  abortable,
  closingOf,
  Deferred,
  END_OF_TIME,
  type ExtendedEndpoint,
  linkedController,
  LiveValue,
  optionCheck,
} from "@conclave/client/extension";
import { timeOf } from "../statements/rules/times.js";
import { scan, timeIn } from "../tables/table.js";
import { type Approval, functionsOf, type Shown, shownOf } from "./approval.js";
import { rememberAskers } from "./former_askers.js";
import { History } from "./history.js";
import { type ReceivedRequests, nameOf } from "./received_requests.js";
import { type ReceiverParts, RequestReceiver } from "./request_receiver.js";
import { ClickGuard } from "./rules/click_guard.js";
import { type Circumstances, type DeliveredRequest, RECEIVED_INDEX, statusOf } from "./rules/received.js";

/** How many ended requests the list has at first, and adds at each `loadOlder`. */
const PAGE = 50;

/** How far an honest asker's clock may be ahead. */
const CLOCKS_DIFFER_MS_MAX = 300_000;

/** How long `receipt` waits for the asker. One that sleeps has to wake first. */
const RECEIPT_WAIT_MS = 30_000;

/** A snapshot of {@link Approvals}. */
export interface ApprovalsState extends LoadState {
  /**
   * `true` while requests or outcomes may be missing: the list or the first page of its `history` is loading, the endpoint is
   * connecting, or what came during an absence is still arriving.
   * Show the `requests`, but do not say "no requests" yet. A single new request does not set it.
   *
   * It is `false` while there is an `error` or the device is offline, so show both too. It also ends after 10 seconds without a sign
   * of an asker.
   */
  readonly isCatchingUp: boolean;
  /** All open requests, and the 50 that ended last. The newest comes first, by the asker's time. */
  readonly requests: readonly Approval[];
  /** Whether `loadOlder` would add requests. */
  readonly hasOlder: boolean;
  /** Adds 50 more of the ended requests, or repeats a call of `history` that has failed. It reports that in `historyError`. */
  loadOlder(): Promise<void>;
  /**
   * Set if ended requests may be missing: the last call of `history` has failed, or a receipt in an answer was refused
   * (`invalid-file`). If it is `retryable`, offer `loadOlder`. The list also tries again when the device comes online.
   */
  readonly historyError: ConclaveError | undefined;
}

export const LOADING: ApprovalsState = {
  isLoading: true,
  error: undefined,
  isCatchingUp: true,
  requests: [],
  hasOlder: false,
  loadOlder: async () => undefined,
  historyError: undefined,
};

export const WHEN_FAILED: Partial<ApprovalsState> = { isCatchingUp: false };

/** The checked options of a list. */
export interface Sources {
  readonly from: readonly AgentAddress[] | undefined;
  readonly formerly: readonly AgentAddress[];
  readonly history: URL | undefined;
}

/**
 * The requests that this device has got. While the list has a subscriber, it assumes that a page shows it. `approve` and `reject` then
 * fail for a second after a request has appeared or moved.
 *
 * A new device asks for its user's open requests only if you pass `from`, and only while the list has a subscriber or `next` waits.
 * `get` and `load` alone ask no agent. But `load` waits for the first page of the `history`.
 */
export interface Approvals extends Live<ApprovalsState> {
  /**
   * Resolves with the oldest open request, and waits if there is none. It is for programs and tests, so its functions work at once.
   *
   * @throws {@link client!ConclaveError ConclaveError} if the endpoint closes, or the signal's reason.
   */
  next(options?: { readonly signal?: AbortSignal | undefined }): Promise<Approval>;
}

/** A cache entry: a stored request, and the fields and methods that are derived from it. */
interface Item {
  readonly received: DeliveredRequest;
  readonly shown: Shown;
  readonly functions: ReturnType<typeof functionsOf>;
}

const checkNext = /* @__PURE__ */ optionCheck<{ signal?: unknown }>({ signal: true });

export class ApprovalList {
  readonly approvals: Approvals;
  readonly #endpoint: ExtendedEndpoint;
  readonly #from: Sources["from"];
  readonly #formerly: readonly AgentAddress[];
  readonly #history: History | undefined;
  readonly #receivedRequests: ReceivedRequests;
  readonly #receiver: RequestReceiver;
  readonly #live: LiveValue<ApprovalsState>;
  readonly #closed = new AbortController();
  /** The items of the last snapshot, by the names of their records. */
  #items = new Map<string, Item>();
  /** The records that have changed since they were read. */
  #stale = new Set<string>();
  /** How many ended requests the list shows. */
  #endedMax = PAGE;
  /** Present while the app has a subscriber. */
  #page: { readonly guard: ClickGuard; subscribers: number } | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: ReceiverParts, { from, formerly, history }: Sources) {
    const { endpoint, receivedRequests } = parts;
    this.#endpoint = endpoint;
    this.#from = from;
    this.#formerly = formerly;
    const askers = [...(from ?? []), ...formerly];
    this.#history =
      history && new History(endpoint, receivedRequests, history, askers, this.#closed.signal, () => this.#refresh());
    this.#receivedRequests = receivedRequests;
    this.#receiver = new RequestReceiver(parts, from && new Set(from));
    this.#live = new LiveValue<ApprovalsState>(endpoint, {
      initial: { ...LOADING, loadOlder: this.#loadOlder },
      whenFailed: WHEN_FAILED,
      read: () => this.#read(),
      watch: (refresh) => this.#watch(refresh),
    });
    this.approvals = {
      get: this.#live.get,
      load: async () => {
        await this.#history?.start();
        return this.#load();
      },
      subscribe: (listener) => this.#show(listener),
      next: (options) => this.#next(options),
    };
  }

  /** Follows the store until the endpoint ends. */
  start(): void {
    const endpoint = this.#endpoint;
    void this.#follow();
    if (this.#from !== undefined && !endpoint.state.connection.isReadOnly)
      rememberAskers(endpoint, this.#from, this.#formerly).catch(endpoint.log.onFailure("storing the former askers"));
  }

  readonly #loadOlder = async (): Promise<void> => {
    this.#endedMax += PAGE;
    await this.#history?.loadOlder();
    await this.#load();
  };

  /** Waits for every post that the endpoint has. A subscriber does not: it gets each request as soon as that is stored. */
  async #load(): Promise<ApprovalsState> {
    await this.#receiver.catchUp();
    return this.#live.load();
  }

  /** Invalidates the cache entries of changed records. It runs without subscribers too, because `load` uses the same cache. */
  async #follow(): Promise<void> {
    let connection = this.#endpoint.state.connection.state;
    for await (const event of this.#endpoint.events()) {
      const name = event.kind === "value" ? this.#receivedRequests.table.nameOf(event.key) : undefined;
      if (name !== undefined) this.#stale.add(name);
      if (event.kind === "missed") this.#stale = new Set(this.#items.keys());
      if (name !== undefined || event.kind === "missed" || event.kind === "contacts") this.#refresh();
      if (event.kind !== "connection") continue;
      if (event.state === "online" && connection !== "online") this.#history?.retry();
      connection = event.state;
    }
    this.#closed.abort(await closingOf(this.#endpoint));
    this.#cancelTimer?.();
    this.#live.set({ ...this.#live.get(), isCatchingUp: false });
  }

  #refresh(): void {
    if (this.#live.isWatched) this.#live.refresh();
  }

  #watch(refresh: () => void): () => void {
    const watching = new AbortController();
    void this.#history?.start();
    void this.#receiver.watch(refresh, watching.signal);
    return () => {
      watching.abort();
      this.#cancelTimer?.();
    };
  }

  #show(listener: (state: ApprovalsState) => void): () => void {
    let unsubscribe: (() => void) | undefined = this.#live.subscribe(listener);
    const page = (this.#page ??= { guard: new ClickGuard(), subscribers: 0 });
    page.subscribers += 1;
    this.#refresh();
    return () => {
      if (unsubscribe !== undefined && (page.subscribers -= 1) === 0) this.#page = undefined;
      unsubscribe?.();
      unsubscribe = undefined;
    };
  }

  async #read(): Promise<ApprovalsState> {
    const endpoint = this.#endpoint;
    const askers = [...this.#items.values()].map(({ received }) => received.asker);
    // Before the store is read, so that a page that is said to have arrived is in the snapshot.
    const history = this.#history?.state;
    const { isCatchingUp, pollMs } = await this.#receiver.progress(askers);
    const standings = new Map((await endpoint.contacts()).map(({ agent, standing }) => [agent as string, standing]));
    const hasOlder = await this.#readItems(
      (asker) => (this.#receiver.includes(asker) || this.#isFormer(asker)) && standings.get(asker) !== "blocked",
    );
    const circumstances = this.#circumstances();
    // A time in the future must not keep a request at the top.
    const sortTimeOf = ({ askedAt }: Shown): number =>
      askedAt > circumstances.now + CLOCKS_DIFFER_MS_MAX ? 0 : askedAt;
    const rows = [...this.#items.values()]
      .map(({ received, shown, functions }) => ({ ...shown, ...functions, status: statusOf(received, circumstances) }))
      .sort((one, other) => sortTimeOf(other) - sortTimeOf(one) || (one.id < other.id ? -1 : 1));
    const now = this.#endpoint.clock.monotonic();
    this.#page?.guard.shows(rows, now);
    const requests = rows.map((row) => ({
      ...row,
      isKnown: this.#from !== undefined || standings.get(row.asker) === "known",
      isReady: row.status === "open" && this.#readyAt(row.id) <= now,
    }));
    this.#refreshWhenDue(requests, pollMs);
    return {
      isLoading: false,
      error: undefined,
      isCatchingUp: (isCatchingUp || history?.isLoading === true) && !this.#closed.signal.aborted,
      requests,
      hasOlder: hasOlder || history?.hasOlder === true,
      loadOlder: this.#loadOlder,
      historyError: history?.error,
    };
  }

  /** Whether the agent has been replaced by a successor, so that its requests can no longer be decided. */
  #isFormer(asker: string): boolean {
    return this.#formerly.includes(asker as AgentAddress);
  }

  #circumstances(): Circumstances {
    return { ...this.#receivedRequests.circumstances(), formerly: this.#formerly };
  }

  /** Reads the open requests and the latest ended ones. Returns whether there are more. */
  async #readItems(isListed: (asker: string) => boolean): Promise<boolean> {
    // Estimate: it only chooses what is shown.
    const now = this.#endpoint.now();
    const names = new Set<string>();
    let ended = 0;
    for await (const entry of scan(this.#endpoint, RECEIVED_INDEX.byEnd)) {
      if (!isListed(entry.target.slice(0, entry.target.indexOf("/")))) continue;
      // The index has the latest end first, so it stores `END_OF_TIME` minus the end.
      if (END_OF_TIME - timeIn(entry) < now && (ended += 1) > this.#endedMax) break;
      names.add(entry.target);
    }
    const items = new Map<string, Item>();
    for (const name of names) {
      const item = (this.#stale.delete(name) ? undefined : this.#items.get(name)) ?? (await this.#readItem(name));
      items.set(name, item);
    }
    for (const name of this.#stale) if (!items.has(name)) this.#stale.delete(name);
    this.#items = items;
    return ended > this.#endedMax;
  }

  async #readItem(name: string): Promise<Item> {
    // The index has only requests that were delivered.
    const received = (await this.#receivedRequests.table.find(name)) as DeliveredRequest;
    const functions = this.#items.get(name)?.functions ?? this.#functionsOf(received, true);
    return { received, shown: shownOf(this.#endpoint, received), functions };
  }

  #readyAt(id: string): number {
    return this.#page?.guard.readyAt(id) ?? 0;
  }

  #functionsOf(received: DeliveredRequest, isGuarded: boolean): Item["functions"] {
    return functionsOf(received.delivered.request.statement.payload, {
      decide: async (choice) => {
        if (this.#isFormer(received.asker))
          throw new ConclaveError("idempotency-conflict", `${received.asker} has a successor, and reads no decision`);
        // The request's own decision moves it, and the second click of a double click must not fail for that.
        const isDecided = this.#items.get(nameOf(received))?.received.own !== undefined;
        if (isGuarded && !isDecided && this.#readyAt(received.id) > this.#endpoint.clock.monotonic())
          throw new ConclaveError(
            "resource-exhausted",
            "the request has only just appeared or moved: wait for `isReady`",
            {
              retryable: true,
            },
          );
        await this.#receivedRequests.decide(received, choice);
      },
      receipt: () => this.#receiptOf(received),
    });
  }

  /** An open request changes by itself when it becomes ready, and when it expires. */
  #refreshWhenDue(requests: readonly Approval[], pollMs: number): void {
    this.#cancelTimer?.();
    // Estimate: it only sets a timer.
    const now = this.#endpoint.now();
    let waitMs = pollMs;
    for (const { id, status, isReady, expiresAt } of requests) {
      if (status === "open") waitMs = Math.min(waitMs, expiresAt - now);
      if (status === "open" && !isReady)
        waitMs = Math.min(waitMs, this.#readyAt(id) - this.#endpoint.clock.monotonic());
    }
    // A timer keeps a process alive.
    if (waitMs < Infinity && this.#live.isWatched && !this.#closed.signal.aborted)
      this.#cancelTimer = this.#endpoint.clock.startTimer(() => this.#refresh(), Math.max(waitMs, 0) + 1);
  }

  async #next(options: Parameters<Approvals["next"]>[0] = {}): Promise<Approval> {
    checkNext(options);
    return this.#until(options.signal, ({ requests }) => {
      const open = requests.findLast(({ status }) => status === "open");
      const item = open && this.#items.get(nameOf(open));
      return item && { ...open, ...this.#functionsOf(item.received, false), isReady: true };
    });
  }

  async #receiptOf(shown: DeliveredRequest): Promise<Blob> {
    const read = async () => ((await this.#receivedRequests.table.find(nameOf(shown))) ?? shown) as DeliveredRequest;
    const isAwaited = (received: DeliveredRequest) =>
      ["sending", "sent"].includes(statusOf(received, this.#circumstances()));
    await this.#receiver.catchUp();
    if (isAwaited(await read())) {
      await this.#endpoint.clock.withDeadline({ ms: RECEIPT_WAIT_MS }, undefined, (late) =>
        this.#until(late, async () => (isAwaited(await read()) ? undefined : true)).catch((thrown: unknown) => {
          if (!late.aborted) throw thrown;
        }),
      );
    }
    // The asker has dated the receipt when the request ended. This device could only give it today's date.
    if ((await read()).dated === undefined) await this.#history?.loadAt(timeOf(shown.delivered.request));
    const receipt = await this.#receivedRequests.receiptOf(await read());
    if (receipt !== undefined) return receipt;
    throw new ConclaveError("not-found", `${shown.asker} has not told this device the outcome`, {
      retryable: !this.#receivedRequests.circumstances().isRetired && !this.#isFormer(shown.asker),
    });
  }

  /** Loads the list at each change, until `find` returns a value for it. */
  async #until<T>(
    signal: AbortSignal | undefined,
    find: (state: ApprovalsState) => T | undefined | Promise<T | undefined>,
  ): Promise<T> {
    let changed = new Deferred();
    const unsubscribe = this.#live.subscribe(() => changed.resolve());
    const waiting = linkedController(signal, this.#closed.signal);
    try {
      for (;;) {
        changed = new Deferred();
        // The newest posts are stored first, so a snapshot in between could lack the oldest open request.
        const found = await find(await abortable(this.#load(), waiting.signal));
        if (found !== undefined) return found;
        await abortable(changed.promise, waiting.signal);
      }
    } finally {
      waiting.abort();
      unsubscribe();
    }
  }
}
