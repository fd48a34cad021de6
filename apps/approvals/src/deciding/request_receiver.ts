/**
 * Requests for approval arrive while a page is open, and while it is closed. This class finds both kinds on an approver's device, and
 * passes them and their outcomes to `ReceivedRequests`. Start at `watch`.
 *
 * An *asker* is an agent that sends such requests. If the app names its askers in `from`, this class also accepts their invitations, and
 * lets a `Greeter` announce the device to them.
 */
import type { AgentAddress } from "@conclave/client";
import { type ExtendedEndpoint, isAgent, type PostReader, type PostWriter } from "@conclave/client/extension";
import { StatementReader } from "../statements/statement_reader.js";
import { Greeter } from "./greeter.js";
import { isBehind } from "./post_stack.js";
import type { ReceivedRequests } from "./received_requests.js";
import { CatchUpState } from "./rules/catch_up_state.js";

export interface ReceiverParts {
  readonly endpoint: ExtendedEndpoint;
  readonly reader: PostReader;
  readonly writer: PostWriter;
  readonly receivedRequests: ReceivedRequests;
}

export class RequestReceiver {
  readonly #endpoint: ExtendedEndpoint;
  readonly #writer: PostWriter;
  readonly #from: ReadonlySet<AgentAddress> | undefined;
  readonly #receivedRequests: ReceivedRequests;
  readonly #reader: StatementReader;
  #state: CatchUpState;
  /** Present while `watch` runs. */
  #greeter: Greeter | undefined;
  /** The latest scan of the store, while it runs. */
  #scan: Promise<void> | undefined;

  constructor(
    { endpoint, reader, writer, receivedRequests }: ReceiverParts,
    from: ReadonlySet<AgentAddress> | undefined,
  ) {
    this.#endpoint = endpoint;
    this.#writer = writer;
    this.#from = from;
    this.#receivedRequests = receivedRequests;
    this.#state = new CatchUpState(endpoint.limits);
    this.#reader = new StatementReader(endpoint, reader, {
      cursors: "approvals/taken/requests/",
      readsNewHistories: true,
      includes: (asker) => this.includes(asker),
      wants: ({ approval }) => approval !== undefined && approval.statement.payload.kind !== "decision",
      take: (post) => this.#receivedRequests.take(post),
    });
  }

  /** Whether this agent's requests are wanted. */
  includes(address: string): boolean {
    return isAgent(address) && (this.#from?.has(address) ?? true);
  }

  /** Resolves when the requests and outcomes that the endpoint has now are stored. It needs no network. */
  async catchUp(): Promise<void> {
    await (this.#greeter === undefined ? this.#scanStore() : this.#scan);
    await this.#receivedRequests.untaken.drained((asker) => this.includes(asker));
  }

  /**
   * Whether the stored requests may be incomplete, and when to ask again. Call it before you read them. Without `from`, it looks
   * only at the conversations of the askers in `listed`.
   */
  async progress(listed: Iterable<AgentAddress>): Promise<{ isCatchingUp: boolean; pollMs: number }> {
    const endpoint = this.#endpoint;
    const state = this.#state;
    const { connection } = endpoint.state;
    let isExpecting = this.#greeter?.isWaiting ?? false;
    if (state.isUnsettled(connection))
      for (const asker of this.#from ?? new Set(listed)) isExpecting ||= await isBehind(endpoint, asker);
    // Each asker's own posts that are not certified yet.
    const backlogs = new Map<string, string[]>();
    for (const { address, author, postId } of endpoint.state.posts) {
      if (address !== author || !this.includes(author)) continue;
      const backlog = backlogs.get(author) ?? [];
      backlogs.set(author, backlog);
      backlog.push(postId);
    }
    const untaken = this.#receivedRequests.untaken.size((asker) => this.includes(asker)) + (this.#scan ? 1 : 0);
    const now = endpoint.clock.monotonic();
    const isCatchingUp = state.update({ connection, untaken, isExpecting, backlogs }, now);
    return { isCatchingUp, pollMs: state.pollMs(now) };
  }

  /** Stores each new request and outcome until `signal` aborts. `refresh` is called when a status may have changed without a write. */
  async watch(refresh: () => void, signal: AbortSignal): Promise<void> {
    const endpoint = this.#endpoint;
    const scan = () => this.#scanStore().catch(endpoint.log.onFailure("reading missed requests"));
    const greeter = (this.#greeter = new Greeter(endpoint, this.#writer, this.#from ?? [], signal));
    this.#state = new CatchUpState(endpoint.limits);
    signal.addEventListener("abort", () => (this.#greeter = undefined));
    // The inbox has the oldest post first, so it would store a request before its outcome.
    scan()
      .then(() => this.#reader.acknowledge(signal))
      .catch(endpoint.log.onFailure("acknowledging posts"));
    for await (const event of endpoint.events({ signal })) {
      if (event.kind === "post" && this.includes(event.address)) {
        void this.#reader.tryTake(event, event.stage === "certified");
        const isOwn = event.author === endpoint.address;
        if (isOwn) refresh();
        // A conversation takes only so many uncertified posts, and may have refused a decision.
        if (isOwn && event.stage === "certified") this.#receivedRequests.postAll();
      }
      const isOnline = event.kind === "connection" && event.state === "online";
      if (isOnline) greeter.greet();
      // With the network, what has failed may succeed.
      if (isOnline || event.kind === "missed") void scan();
      if (event.kind === "connection" || event.kind === "missed") refresh();
      // An invitation that cannot be accepted now keeps waiting, and `Endpoint.invitations` lists it.
      if (event.kind === "invitation" && event.isWaiting && this.#from && this.includes(event.address))
        endpoint
          .accept(event.address)
          .catch(endpoint.log.onFailure("accepting an asker", { conversation: event.address }));
    }
    greeter.stop();
  }

  /** Takes the posts that arrived while `watch` was not running. */
  #scanStore(): Promise<void> {
    this.#receivedRequests.postAll();
    const scan = this.#reader.catchUp().finally(() => {
      if (this.#scan === scan) this.#scan = undefined;
    });
    return (this.#scan = scan);
  }
}
