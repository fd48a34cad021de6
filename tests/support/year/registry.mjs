// @ts-nocheck
// A fake Registry. The real rules are in `crates/registry/src/device_list.rs`.

import { DAY } from "./scheduler.mjs";

const ACTIVE = { devices: 5, ms: 30 * DAY };

export class Registry {
  /** The currently suspended users, and agents that are not devices. */
  suspended = new Set();
  /** Whether the Registry is unavailable, in which case every lookup fails. */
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

  /** Returns whether the deployment rejects the agent's calls, because it is retired or its user is suspended. */
  isBarred(agent) {
    return this.isRetired(agent) || this.suspended.has(this.identityOf(agent).user);
  }

  /** Unlinks a user's id from the user's devices, which remain retired. */
  erase(user) {
    for (const entry of this.#entries.values()) if (entry.identity.user === user) entry.isErased = true;
  }

  /** Returns a result like that of `UserRegistry.lookUp`. `reader` is the user making the request. */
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
