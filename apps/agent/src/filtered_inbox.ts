/**
 * The agent's owner can accept a sender at any time, even from another process, so a message from a sender who is not
 * yet allowed must be neither shown nor lost. This file holds such messages back, unacknowledged, and delivers them in
 * order once their sender is allowed.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { AgentAddress, Delivery, Endpoint } from "@conclave/client";
import { logFailure } from "./log.js";

/** How often to check whether the agent's owner has accepted or blocked the sender of a held message. */
const RECHECK_MS = 1_000;

/** One pass over an endpoint's inbox that yields only the messages that a predicate admits. */
export class FilteredInbox {
  readonly #endpoint: Endpoint;
  readonly #admits: (delivery: Delivery) => boolean;
  /** The `sequence` of each held message, by sender and oldest first. */
  readonly #held = new Map<AgentAddress, number[]>();

  constructor(endpoint: Endpoint, admits: (delivery: Delivery) => boolean) {
    this.#endpoint = endpoint;
    this.#admits = admits;
  }

  /** Yields the admitted messages of `deliveries`, which must be the endpoint's inbox, and closes it afterwards. */
  async *read(deliveries: AsyncIterator<Delivery>): AsyncGenerator<Delivery, undefined> {
    let next: Promise<IteratorResult<Delivery>> | undefined;
    try {
      for (;;) {
        next ??= deliveries.next();
        const result = await (this.#held.size === 0 ? next : this.#raceWithReleasableSender(next));
        if (typeof result === "string") {
          yield* this.#releaseHeld(result);
          continue;
        }
        next = undefined;
        if (result.done) return;
        if (this.#admits(result.value)) {
          yield* this.#releaseHeld(result.value.message.sender);
          yield result.value;
        } else {
          this.#hold(result.value);
        }
      }
    } finally {
      // This is not awaited, because an inbox closes only after its pending read has finished.
      void deliveries.return?.().catch((error) => logFailure("debug", "closing the inbox", error));
    }
  }

  #hold({ sequence, message: { sender } }: Delivery): void {
    const sequences = this.#held.get(sender) ?? [];
    sequences.push(sequence);
    this.#held.set(sender, sequences);
  }

  /**
   * Waits for `next`, but resolves earlier with a sender's address if that sender's messages no longer need to be held.
   */
  async #raceWithReleasableSender<T>(next: Promise<T>): Promise<T | AgentAddress> {
    const settled = new AbortController();
    return Promise.race([next, this.#waitForReleasableSender(settled.signal)]).finally(() => settled.abort());
  }

  /** Polls until the oldest held message of some sender is admitted or acknowledged, and returns that sender. */
  async #waitForReleasableSender(signal: AbortSignal): Promise<AgentAddress> {
    for (;;) {
      await sleep(RECHECK_MS, undefined, { signal });
      for (const { agent } of await this.#endpoint.contacts()) {
        const oldest = this.#held.get(agent)?.[0];
        if (oldest !== undefined && (await this.#refetchHeld(oldest)) !== "held") return agent;
      }
    }
  }

  /** Yields a sender's held messages in order, stopping at the first one that is still not admitted. */
  async *#releaseHeld(sender: AgentAddress): AsyncGenerator<Delivery> {
    const sequences = this.#held.get(sender) ?? [];
    for (let oldest = sequences[0]; oldest !== undefined; oldest = sequences[0]) {
      const delivery = await this.#refetchHeld(oldest);
      if (delivery === "held") return;
      sequences.shift();
      if (delivery !== "acknowledged") yield delivery;
    }
    this.#held.delete(sender);
  }

  /**
   * Fetches a held-back message from the inbox again, to check it against its sender's current contact status (known,
   * blocked or stranger).
   */
  async #refetchHeld(sequence: number): Promise<Delivery | "held" | "acknowledged"> {
    const { done, value } = await this.#endpoint.inbox({ from: sequence }).next();
    if (done || value.sequence !== sequence) return "acknowledged";
    return this.#admits(value) ? value : "held";
  }
}
