/**
 * Only a request needs a lookup of the user's devices in the Registry, and an outcome or a reply must not wait for one. So the outbox posts
 * in this second stage, which makes no lookup. It works off the queues of one user's devices, records what is left, and reports when none
 * takes anything. Start at `Sender.attempt`.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { type ExtendedEndpoint, isUser } from "@conclave/client/extension";
import { DeviceQueue, type OutboxParts, type QueueResult } from "./device_queue.js";
import type { OutboxStore } from "./outbox_store.js";
import { waitingDevices } from "./rules/entry.js";
import { type DeviceResult, type Mailbox, obstacleOf, withAttempt } from "./rules/mailbox.js";
import { RecentSet } from "./rules/recent_set.js";
import { WAIT_TEXTS } from "./rules/wait.js";
import { PRESENT_MS } from "./rules/window.js";

/** How many older entries a device gets in one attempt. A new entry then waits for few posts, however long the queue is. */
const BATCH = 16;

export class Sender {
  readonly #endpoint: ExtendedEndpoint;
  readonly #store: OutboxStore;
  readonly #parts: OutboxParts;
  /** The devices that have just confirmed a post, and so are online. They get more posts at once. */
  readonly #present = new RecentSet<AgentAddress>(PRESENT_MS);

  constructor(parts: OutboxParts, store: OutboxStore) {
    this.#endpoint = parts.endpoint;
    this.#store = store;
    this.#parts = parts;
  }

  /** The device has certified a post, and so is present. */
  heard(device: AgentAddress): void {
    this.#present.add(device, this.#endpoint.clock.monotonic());
  }

  /**
   * Posts a batch to each device.
   *
   * @throws if the store fails.
   */
  async attempt(to: Party): Promise<Pick<QueueResult, "hasMore" | "error">> {
    const endpoint = this.#endpoint;
    const store = this.#store;
    const mailbox = await store.mailboxOf(to);
    // The entries that have their devices, and have had no attempt yet.
    const fresh = (await store.unsettledIn(mailbox.box)).filter(({ stage }) => stage === "assigned");
    const listed = isUser(to) ? await this.#parts.directory.stored(to) : [{ agent: to, state: "active" } as const];
    const post = (device: AgentAddress): Promise<QueueResult> => {
      const state = listed?.find(({ agent }) => agent === device)?.state ?? "retired";
      const isPresent = this.#present.has(device, endpoint.clock.monotonic());
      const target = { box: mailbox.box, device, state, isPresent, batch: BATCH + fresh.length };
      return new DeviceQueue(this.#parts, store, target).post();
    };
    const waiting = [...(Object.keys(mailbox.waits) as AgentAddress[]), ...fresh.flatMap(waitingDevices)];
    const results = await Promise.all([...new Set([...mailbox.devices, ...waiting])].map(post));

    this.#report(mailbox, await this.#record(mailbox, results));
    // Last, so that a crash leaves them due.
    for (const entry of fresh) await store.change(entry, (stored) => ({ ...stored, stage: "settled" }));
    return {
      hasMore: results.some(({ hasMore }) => hasMore),
      error: results.find(({ error }) => error !== undefined)?.error,
    };
  }

  async #record(mailbox: Mailbox, results: DeviceResult[]): Promise<Mailbox | undefined> {
    const now = await this.#endpoint.checkedNow();
    const has = await this.#store.contentsOf(mailbox.box);
    const isOnline = this.#endpoint.state.connection.state === "online";
    const attempt = { results, has, isOnline, now };
    return this.#store.changeMailbox(mailbox, (stored) => withAttempt(stored, attempt));
  }

  /** Reports only what the attempt has changed. */
  #report(before: Mailbox, after: Mailbox | undefined): void {
    const { log } = this.#endpoint;
    const { to } = before;
    for (const [device, wait] of Object.entries(after?.waits ?? {}))
      if (wait === "budget" && before.waits[device as AgentAddress] !== wait)
        log.warn("posts wait for a budget", { to, conversation: device });
    if (!after?.stall?.isReported || before.stall?.isReported) return;
    const obstacle = obstacleOf(after);
    // Asking a user before her first visit is no error, but a mistyped id looks the same.
    if (obstacle === "no-device") return log.warn("user has no device", { to });
    const message = `${to} cannot be sent new requests, because ${WAIT_TEXTS[obstacle]}`;
    this.#parts.report(new ConclaveError("certification-unavailable", message, { retryable: true }), { to });
  }
}
