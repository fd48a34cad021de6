/**
 * A request is for a user, and a post goes to one device. So this first stage of the outbox looks up the user's devices, and puts each
 * waiting request into the queue of every device that must get it. It posts nothing. Start at `FanOut.run`.
 */
import type { AgentAddress, UserAddress } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { type Directory, type ExtendedEndpoint, isUser, LIST_AGE_MS_MAX } from "@conclave/client/extension";
import type { OutboxStore } from "./outbox_store.js";
import { isExpired, type OutboxEntry, withDevices } from "./rules/entry.js";
import type { ApprovalLimits } from "./rules/limits.js";
import {
  chooseDevices,
  type ChosenDevices,
  hasFailed,
  isReviewDue,
  joinedIn,
  type Mailbox,
  withLookup,
} from "./rules/mailbox.js";
import { failureReason } from "./rules/wait.js";

/** What the triggers of one run have asked for. */
export interface Lookup {
  /** The device list must not be older than this time on the local clock. */
  readonly since: number;
  /** The devices that have given a sign of life. */
  readonly heard: readonly AgentAddress[];
}

/** The result of a lookup. After a failure, it has the devices of an earlier one. */
interface LookupResult extends ChosenDevices {
  /** Those of the devices that are not active. */
  readonly idle?: readonly AgentAddress[];
  readonly error?: unknown;
}

export class FanOut {
  readonly #endpoint: ExtendedEndpoint;
  readonly #directory: Directory;
  readonly #store: OutboxStore;
  readonly #limits: ApprovalLimits;

  constructor(endpoint: ExtendedEndpoint, directory: Directory, store: OutboxStore, limits: ApprovalLimits) {
    this.#endpoint = endpoint;
    this.#directory = directory;
    this.#store = store;
    this.#limits = limits;
  }

  /**
   * Resolves with the error of a lookup that no retry will mend.
   *
   * @throws if the store fails.
   */
  async run(to: Party, { since, heard }: Lookup): Promise<unknown> {
    const store = this.#store;
    // The mailbox has the devices that the last lookup has found.
    const mailbox = await store.mailboxOf(to);
    // Before the lookup, whose answer may be too old for a later entry.
    const unassigned = (await store.unsettledIn(mailbox.box)).filter(({ stage }) => stage === "unassigned");
    if (unassigned.length === 0 && (await store.someEntryIn(mailbox.box)) === undefined) return undefined;
    // Also without a new request, the list is refreshed after a failed lookup, and once a day (the *review*).
    const isReview = hasFailed(mailbox) || isReviewDue(mailbox, await this.#endpoint.checkedNow());
    const times = [
      since,
      ...unassigned.map(({ order }) => order),
      isReview ? this.#endpoint.clock.now() - LIST_AGE_MS_MAX : since,
    ];
    const answer: LookupResult = isUser(to)
      ? await this.#lookUp(to, mailbox, { since: Math.max(...times), heard })
      : { devices: [to] };

    const now = await this.#endpoint.checkedNow();
    const hasJoined = joinedIn(answer, mailbox).length > 0;
    // First, so that a crash leaves no chosen device without its entries.
    if (hasJoined || (hasFailed(mailbox) && !hasFailed(answer)) || isReviewDue(mailbox, now))
      for await (const entry of store.entries.scan(`${mailbox.box}/`))
        if (entry.stage !== "unassigned") await this.#assign(entry, answer, now);
    await store.changeMailbox(mailbox, (stored) => withLookup(stored, answer, now));
    for (const entry of unassigned) await this.#assign(entry, answer, now);
    return answer.lookup === "refused" ? answer.error : undefined;
  }

  async #lookUp(user: UserAddress, mailbox: Mailbox, { since, heard }: Lookup): Promise<LookupResult> {
    const endpoint = this.#endpoint;
    const directory = this.#directory;
    try {
      const maxAgeMs = Math.max(endpoint.clock.now() - since, 0) + 1;
      const { devices, isFresh, displaced } = await directory.devices(user, maxAgeMs);
      const listed = devices.filter(({ agent }) => agent !== endpoint.address);
      const latest = displaced.slice(0, this.#limits.displacedDevices);
      const found = chooseDevices(listed, [...mailbox.devices, ...heard], latest, mailbox.silent);
      const chosen = listed.filter(({ agent }) => found.devices.includes(agent));
      await Promise.all(chosen.map(({ agent }) => directory.requireDeviceOf(user, agent)));
      endpoint.log.debug("devices found", { to: user, devices: chosen.length });
      const idle = chosen.flatMap(({ agent, state }) => (state === "idle" ? [agent] : []));
      return { ...found, idle, ...(!isFresh && { lookup: "network" }) };
    } catch (error) {
      endpoint.log.failed("looking up devices", error, { user });
      return {
        devices: mailbox.devices,
        silent: mailbox.silent,
        lookup: failureReason(error) === "network" ? "network" : "refused",
        error,
      };
    }
  }

  /** Also deletes an expired entry of any kind. */
  #assign(entry: OutboxEntry, { devices, idle, error }: LookupResult, now: number): Promise<void> {
    return this.#store.change(entry, (stored) => {
      if (isExpired(stored, now)) return undefined;
      if (stored.payload.kind !== "request") return stored;
      if (error === undefined) return withDevices(stored, devices, this.#limits.devicesPerRequest, idle);
      return stored.stage === "unassigned" ? { ...stored, stage: "assigned" } : stored;
    });
  }
}
