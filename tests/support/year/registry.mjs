// @ts-nocheck
// Stands in for the Registry. `crates/registry/src/device_list.rs` has the real rules.

import { DAY } from "./scheduler.mjs";

const ACTIVE = { devices: 5, ms: 30 * DAY };

export class Registry {
  /** The users who are suspended now. */
  suspended = new Set();
  /** While this is set, it answers no lookup. */
  isDown = false;
  #time;
  #entries = new Map();

  constructor(time) {
    this.#time = time;
  }

  register(identity) {
    this.#entries.set(identity.address, { identity, registeredAt: this.#time.now, openedAt: this.#time.now });
  }

  identityOf(agent) {
    return this.#entries.get(agent)?.identity;
  }

  reportOpened(agent) {
    this.#entries.get(agent).openedAt = this.#time.now;
  }

  retire(agent) {
    this.#entries.get(agent).retiredAt ??= this.#time.now;
  }

  retiredAt(agent) {
    return this.#entries.get(agent).retiredAt;
  }

  isRetired(agent) {
    return this.retiredAt(agent) !== undefined;
  }

  /** Whether the deployment refuses the agent's calls. */
  isBarred(agent) {
    return this.isRetired(agent) || this.suspended.has(this.identityOf(agent).user);
  }

  /** Takes a user's id from her devices, which stay retired. */
  erase(user) {
    for (const entry of this.#entries.values()) if (entry.identity.user === user) entry.isErased = true;
  }

  /** Answers like `UserRegistry.lookUp`. `reader` is the user who asks. */
  lookUp(by, reader) {
    const { isErased, registeredAt, retiredAt } = this.#entries.get(by) ?? {};
    if (isErased) return { userId: undefined, devices: [{ agent: by, state: "retired", registeredAt, retiredAt }] };
    const user = by.startsWith("user:") ? by : this.identityOf(by)?.user;
    const entries = [...this.#entries.values()].filter((one) => user && one.identity.user === user && !one.isErased);
    let slots = ACTIVE.devices;
    const stateOf = ({ retiredAt, openedAt }) => {
      if (retiredAt !== undefined) return "retired";
      if (this.suspended.has(user)) return "suspended";
      return this.#time.now < openedAt + ACTIVE.ms && slots-- > 0 ? "active" : "idle";
    };
    const devices = entries
      .sort((one, other) => other.openedAt - one.openedAt)
      .map((entry) => ({
        agent: entry.identity.address,
        state: stateOf(entry),
        registeredAt: entry.registeredAt,
        ...(reader === user && { openedAt: entry.openedAt }),
        ...(entry.retiredAt && { retiredAt: entry.retiredAt }),
      }));
    return { userId: devices.length > 0 ? user.slice("user:".length) : undefined, devices };
  }
}
