/** A person's side: the requests in all direct conversations, as a value that follows the store. Start at `approvals`. */
import { isAgent } from "../../rules/users/principal.js";
import { type Endpoint, startTimer } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import { type Live, LiveValue } from "../threads/live.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { abortable, following } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { optionCheck } from "../../rules/util/options.js";
import { unwrap } from "../../rules/util/proxy.js";
import { type Approval, approvalOf } from "./approval.js";
import { closingOf } from "./exchange.js";
import { signalContent } from "../../rules/approvals/format.js";
import { Requests, type RequestView } from "../../rules/approvals/requests.js";
import { storeOnce } from "./store_once.js";

const HELLO_KEY = "approvals hello";

/** How far an honest asker's clock may be ahead. */
const CLOCKS_DIFFER_MS_MAX = 300_000;

/** Whose requests to list. */
export interface ApprovalsOptions {
  /**
   * Lists only the requests of these agents, and accepts them. A new device also says hello to each, so that even a sleeping agent
   * sends it the open requests at once. By default, the list has the requests of every agent that is not blocked.
   */
  readonly from?: readonly AgentAddress[] | undefined;
}

/** The requests that this device has got, open and finished, the newest first. It is empty until the store has been read. */
export interface Approvals extends Live<readonly Approval[]> {
  /**
   * Resolves with the oldest open request, and waits if there is none.
   *
   * @throws {@link client!ConclaveError ConclaveError} if the endpoint closes, or the signal's reason.
   */
  next(options?: { readonly signal?: AbortSignal | undefined }): Promise<Approval>;
}

const refuse = (message: string) => new ConclaveError("invalid-options", message);
const checkOptions = /* @__PURE__ */ optionCheck<ApprovalsOptions>({ from: true }, refuse);
const checkNext = /* @__PURE__ */ optionCheck<{ signal?: unknown }>({ signal: true }, refuse);

/** An endpoint's lists, by their askers. */
class Lists {
  readonly byName = new Map<string, Approvals>();
}

/**
 * Returns the requests for approval that this endpoint has got. The same arguments give the same object.
 *
 * @example
 * ```ts
 * const list = approvals(dana, { from: ["agent:shop"] });
 * list.subscribe(() => render(list.get()));
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options`
 */
export function approvals(endpoint: Endpoint, options: ApprovalsOptions = {}): Approvals {
  checkOptions(options);
  const { from } = options;
  if (from !== undefined && !(Array.isArray(from) && from.every(isAgent)))
    throw refuse("`from` is not a list of addresses such as `agent:shop`");
  const [original, name] = [unwrap(endpoint), from === undefined ? "all" : [...from].sort().join()];
  const byName = original.part(Lists).byName;
  const list = byName.get(name) ?? new ApprovalList(original, from && new Set(from)).approvals;
  byName.set(name, list);
  return list;
}

interface Item {
  readonly view: RequestView;
  readonly approval: Approval;
  /** Changes whenever `approval` has to. */
  readonly version: string;
}

class ApprovalList {
  readonly approvals: Approvals;
  readonly #endpoint: Endpoint;
  readonly #from: ReadonlySet<AgentAddress> | undefined;
  readonly #live: LiveValue<readonly Approval[]>;
  readonly #requests = new Map<AgentAddress, Requests>();
  readonly #closed = new AbortController();
  #items = new Map<string, Item>();
  #cancelTimer: (() => void) | undefined;

  constructor(endpoint: Endpoint, from: ReadonlySet<AgentAddress> | undefined) {
    this.#endpoint = endpoint;
    this.#from = from;
    void closingOf(endpoint).then((error) => {
      this.#closed.abort(error);
      this.#cancelTimer?.();
    });
    this.#live = new LiveValue<readonly Approval[]>(
      [],
      () => this.#read(),
      (refresh) => this.#watch(refresh),
    );
    const { get, subscribe, load } = this.#live;
    const next: Approvals["next"] = async (options = {}) => {
      checkNext(options);
      return this.#until(() => get().findLast(({ status }) => status === "open"), options.signal);
    };
    this.approvals = { get, subscribe, load, next };
  }

  #includes(address: Address): address is AgentAddress {
    return isAgent(address) && (this.#from?.has(address) ?? true);
  }

  async #read(): Promise<readonly Approval[]> {
    const endpoint = this.#endpoint;
    // Before the history: a post that is certified in between is then found twice, and not lost.
    const unfinished = endpoint.state.posts;
    const [conversations, contacts] = await Promise.all([endpoint.conversations(), endpoint.contacts()]);
    const standings = new Map(contacts.map(({ agent, standing }) => [agent, standing]));
    const counts = new Map([
      ...unfinished.map(({ address }) => [address, 0] as const),
      ...conversations.map(({ address, posts }) => [address, posts] as const),
    ]);
    const items = new Map<string, Item>();
    for (const [asker, count] of counts) {
      if (!this.#includes(asker) || standings.get(asker) === "blocked") continue;
      const requests = this.#requests.get(asker) ?? new Requests(asker);
      this.#requests.set(asker, requests);
      if (requests.read < count)
        for await (const post of endpoint.history(asker, { after: requests.read })) requests.add(post);
      const isKnown = this.#from !== undefined || standings.get(asker) === "known";
      const posts = unfinished.filter(({ address }) => address === asker);
      for (const view of requests.view(posts, endpoint.now(), endpoint.state.connection.isRetired === true))
        items.set(view.request.hash, this.#itemOf(view, isKnown));
    }
    this.#items = items;
    const approvals = [...items.values()].map(({ approval }) => approval);
    this.#refreshAtExpiry(approvals);
    // A time in the future must not keep a request at the top.
    const now = endpoint.now();
    const timeOf = ({ at }: Approval): number => (at > now + CLOCKS_DIFFER_MS_MAX ? 0 : at);
    return approvals.reverse().sort((one, other) => timeOf(other) - timeOf(one));
  }

  #itemOf(view: RequestView, isKnown: boolean): Item {
    const [{ hash }, version] = [view.request, JSON.stringify([view.state, isKnown])];
    const earlier = this.#items.get(hash);
    if (earlier?.version === version) return { ...earlier, view };
    const approval = approvalOf(this.#endpoint, view, isKnown, (isReady, signal) => this.#await(hash, isReady, signal));
    return { view, approval, version };
  }

  /** Returns a request's view when it passes a test, or when the signal aborts. */
  async #await(hash: string, isReady: (view: RequestView) => boolean, signal: AbortSignal) {
    const ready = (): RequestView | undefined => {
      const view = this.#items.get(hash)?.view;
      return view && isReady(view) ? view : undefined;
    };
    return this.#until(ready, signal).catch((thrown: unknown) => {
      if (!signal.aborted) throw thrown;
      return this.#items.get(hash)?.view;
    });
  }

  #refreshAtExpiry(approvals: readonly Approval[]): void {
    this.#cancelTimer?.();
    const first = approvals.reduce(
      (time, { status, expiresAt }) => (status === "open" ? Math.min(time, expiresAt) : time),
      Infinity,
    );
    // A timer keeps a process alive.
    if (first === Infinity || !this.#live.isWatched || this.#closed.signal.aborted) return;
    const refresh = (): void => void this.#live.load().catch(() => undefined);
    this.#cancelTimer = startTimer(refresh, Math.max(first - this.#endpoint.now(), 1));
  }

  #watch(refresh: () => void): () => void {
    const [endpoint, watching] = [this.#endpoint, new AbortController()];
    const { signal } = watching;
    const follow = async (): Promise<void> => {
      for await (const event of endpoint.events({ signal })) {
        if (event.kind === "role" || event.kind === "missed" || event.kind === "contacts") refresh();
        if (event.kind === "post" && this.#includes(event.address)) refresh();
        if (event.kind === "connection" && event.isRetired) refresh();
        if (event.kind === "connection" && event.state === "online") this.#sayHello(signal);
        // An invitation that cannot be accepted now keeps waiting, and `Endpoint.invitations` lists it.
        if (event.kind === "invitation" && event.isWaiting && this.#from && this.#includes(event.address))
          endpoint.accept(event.address).catch(() => undefined);
      }
    };
    void follow();
    return () => {
      watching.abort();
      this.#cancelTimer?.();
    };
  }

  /** An agent that is not registered has asked nothing yet. After any other failure, the asker finds the device by its own looks. */
  #sayHello(signal: AbortSignal): void {
    const endpoint = this.#endpoint;
    const greet = async (asker: AgentAddress): Promise<void> => {
      if ((await endpoint.conversations()).some(({ address }) => address === asker)) return;
      const hello = signalContent({ kind: "hello" }, { at: endpoint.now(), after: null });
      await storeOnce(endpoint, asker, HELLO_KEY, hello, signal);
    };
    if (endpoint.user !== undefined) for (const asker of this.#from ?? []) greet(asker).catch(() => undefined);
  }

  /** Resolves when `find` finds something in a snapshot that is younger than this call. */
  async #until<T>(find: () => T | undefined, signal: AbortSignal | undefined): Promise<T> {
    let changed = new Deferred();
    const unsubscribe = this.#live.subscribe(() => changed.resolve());
    const waiting = following(signal, this.#closed.signal);
    try {
      await abortable(this.#live.load(), waiting.signal);
      for (;;) {
        changed = new Deferred();
        const found = find();
        if (found !== undefined) return found;
        await abortable(changed.promise, waiting.signal);
      }
    } finally {
      waiting.abort();
      unsubscribe();
    }
  }
}
