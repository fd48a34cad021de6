/** Follows an endpoint's approvals until they are over, also when no caller waits. It wakes each one for its own news only. */
import { readContent } from "../../rules/content/read.js";
import type { Endpoint } from "../../endpoint/index.js";
import type { AgentAddress } from "../../rules/types.js";
import { userOf } from "../users/devices.js";
import { closingOf } from "./exchange.js";
import { Follower } from "./follower.js";
import type { StoredApproval } from "../../rules/approvals/inquiry.js";
import type { LedgerEntry } from "./ledger.js";

export class Asker {
  readonly #endpoint: Endpoint;
  /** By the key of their value. */
  readonly #followers = new Map<string, Follower>();
  readonly #closed = new AbortController();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    void this.#watch();
  }

  static of(endpoint: Endpoint): Asker {
    return endpoint.part(Asker);
  }

  /** Returns the approval's follower. A pass is then running or about to begin. */
  follow(entry: LedgerEntry, stored: StoredApproval): Follower {
    const running = this.#followers.get(entry.valueKey);
    running?.wake();
    if (running !== undefined) return running;
    const follower = new Follower(this.#endpoint, entry, stored);
    this.#followers.set(entry.valueKey, follower);
    void follower.run(this.#closed.signal).then(() => this.#followers.delete(entry.valueKey));
    return follower;
  }

  /** Makes the approvals of a device's user look for new devices. Only the Registry's answer adds one. */
  async knock(device: AgentAddress): Promise<void> {
    if (this.#followers.size === 0) return;
    // After a failure, the regular looks find the device.
    const user = await userOf(this.#endpoint, device, { signal: this.#closed.signal }).catch(() => undefined);
    for (const follower of this.#followers.values()) if (follower.stored.to === user) follower.knock(device);
  }

  async #watch(): Promise<void> {
    for await (const event of this.#endpoint.events()) {
      if (event.kind === "post" && readContent(event.content).signal?.kind === "hello") void this.knock(event.author);
      // Another process may have chosen, or may have listed a device.
      if (event.kind === "value") this.#followers.get(event.key)?.wake();
      const isForAll =
        event.kind === "role" || event.kind === "missed" || (event.kind === "connection" && event.state === "online");
      for (const follower of this.#followers.values()) {
        if (isForAll || (event.kind === "post" && follower.stored.devices.includes(event.address as AgentAddress)))
          follower.wake();
      }
    }
    this.#closed.abort(await closingOf(this.#endpoint));
    for (const follower of this.#followers.values()) follower.wake();
  }
}
