/** The devices that are there right now. Does no I/O. */
import type { Address } from "../types.js";

/** It is short, because a device that has left must not get more requests than can be followed by their outcomes. */
const PRESENT_MS = 2_000;

/** Times are on a monotonic clock. */
export class Presence {
  /** When each device was last heard, the earliest first. */
  readonly #heardAt = new Map<Address, number>();

  hear(device: Address, now: number): void {
    this.#heardAt.delete(device);
    this.#heardAt.set(device, now);
    for (const other of this.#heardAt.keys()) {
      if (this.has(other, now)) return;
      this.#heardAt.delete(other);
    }
  }

  has(device: Address, now: number): boolean {
    return now - (this.#heardAt.get(device) ?? -Infinity) < PRESENT_MS;
  }
}
