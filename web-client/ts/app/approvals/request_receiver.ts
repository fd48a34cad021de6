/**
 * Receives approval requests on an approver's device, and passes them and their outcomes to `ReceivedRequests`. Start at `watch`.
 *
 * If the app names its askers in `from`, this class also accepts their invitations, and posts `hello` to each. A hello announces
 * this device, so that the asker sends it the user's open requests.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { helloContent } from "../../rules/approvals/format.js";
import { errorFields } from "../../rules/log/line.js";
import type { AgentAddress } from "../../rules/types.js";
import { isAgent } from "../../rules/addresses.js";
import { DAY_MS } from "../../rules/util/time.js";
import { ReceivedRequests } from "./received_requests.js";
import { storeOnce } from "../posts/store_once.js";
import { PostReader } from "./post_reader.js";

/** A device that was not opened for this long is idle, and gets no requests. So it says hello once in each such period. */
const HELLO_EVERY_MS = 30 * DAY_MS;

export class RequestReceiver {
  readonly #endpoint: Endpoint;
  readonly #from: ReadonlySet<AgentAddress> | undefined;
  readonly #receivedRequests: ReceivedRequests;
  readonly #reader: PostReader;
  /** `current` while it watches and has missed nothing. */
  #phase: "unwatched" | "behind" | "current" = "unwatched";

  constructor(endpoint: Endpoint, from: ReadonlySet<AgentAddress> | undefined) {
    this.#endpoint = endpoint;
    this.#from = from;
    this.#receivedRequests = endpoint.part(ReceivedRequests);
    this.#reader = new PostReader(endpoint, {
      cursors: "approvals/taken/requests/",
      readsNewHistories: true,
      includes: (asker) => this.includes(asker),
      wants: ({ approval }) => approval !== undefined && approval.statement.payload.kind !== "decision",
      take: (post) => this.#receivedRequests.take(post),
    });
  }

  includes(address: string): boolean {
    return isAgent(address) && (this.#from?.has(address) ?? true);
  }

  /** Stores the requests and outcomes that arrived while `watch` was not running. It needs no network. */
  async catchUp(): Promise<void> {
    if (this.#phase === "current") return;
    if (this.#phase === "behind") this.#phase = "current";
    this.#receivedRequests.postAll().catch(this.#endpoint.log.onFailure("posting a decision"));
    await this.#reader.catchUp();
  }

  /** Stores each new request and outcome until `signal` aborts. `refresh` is called when a status may have changed without a write. */
  async watch(refresh: () => void, signal: AbortSignal): Promise<void> {
    const endpoint = this.#endpoint;
    this.#phase = "behind";
    signal.addEventListener("abort", () => (this.#phase = "unwatched"));
    this.#reader.acknowledge(signal).catch(endpoint.log.onFailure("acknowledging posts"));
    for await (const event of endpoint.events({ signal })) {
      if (event.kind === "post" && this.includes(event.address)) {
        void this.#reader.tryTake(event, event.stage === "certified");
        if (event.author === endpoint.address) refresh();
      }
      const isOnline = event.kind === "connection" && event.state === "online";
      if (isOnline) this.#sayHello();
      // With the network, what has failed may succeed.
      if ((isOnline || event.kind === "missed") && !signal.aborted) this.#phase = "behind";
      if (event.kind === "connection" || event.kind === "missed") refresh();
      // An invitation that cannot be accepted now keeps waiting, and `Endpoint.invitations` lists it.
      if (event.kind === "invitation" && event.isWaiting && this.#from && this.includes(event.address))
        endpoint
          .accept(event.address)
          .catch(endpoint.log.onFailure("accepting an asker", { conversation: event.address }));
    }
  }

  /** An agent that is not registered has asked nothing yet, and finds this device when it does. */
  #sayHello(): void {
    const endpoint = this.#endpoint;
    if (endpoint.user === undefined) return;
    const now = endpoint.now();
    const key = `approvals hello ${Math.floor(now / HELLO_EVERY_MS)}`;
    for (const asker of this.#from ?? []) {
      storeOnce(endpoint, asker, key, helloContent(now)).catch((error: unknown) =>
        endpoint.log.debug("hello not sent", { conversation: asker, ...errorFields(error) }),
      );
    }
  }
}
