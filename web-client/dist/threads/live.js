/** A value that follows the store, in the form that React's `useSyncExternalStore` and other frameworks' stores take. */
import { tagOf } from "../util/kinds.js";
import { bindMembers } from "../util/proxy.js";
import { Rerun } from "../util/rerun.js";
/** The field by which an item of a list is found again after it has moved. */
function identityOf(item) {
  const { key, address, id } = Object(item);
  return id ?? key ?? address;
}
/**
 * Returns a value equal to `next`, in which every unchanged array and plain object is the one from `previous`.
 *
 * @internal
 */
export function keepUnchanged(previous, next) {
  const isArray = Array.isArray(next);
  if (previous === next || tagOf(previous) !== tagOf(next) || !(isArray || tagOf(next) === "Object")) return next;
  const [before, fields] = [Object.entries(previous), Object.entries(next)];
  const nameOf = ([name, value]) => (isArray ? identityOf(value) : undefined) ?? name;
  const earlier = new Map(before.map((field) => [nameOf(field), field[1]]));
  const kept = fields.map((field) => [field[0], keepUnchanged(earlier.get(nameOf(field)), field[1])]);
  const equals = (other) =>
    other.length === kept.length &&
    kept.every(([name, value], at) => other[at]?.[0] === name && other[at]?.[1] === value);
  if (equals(before)) return previous;
  if (equals(fields)) return next;
  return isArray ? kept.map(([, value]) => value) : Object.fromEntries(kept);
}
/**
 * Implements {@link Live}. `watch` runs when the first subscriber comes, and returns what to run when the last one leaves. If `read`
 * fails, the snapshot stays, and only `load` reports the error.
 *
 * @internal
 */
export class LiveValue {
  #value;
  #reads;
  #watch;
  #listeners = new Set();
  #stopWatching;
  constructor(initial, read, watch) {
    bindMembers(this);
    this.#value = initial;
    this.#watch = watch;
    this.#reads = new Rerun(async () => this.#take(await read()));
  }
  get isWatched() {
    return this.#listeners.size > 0;
  }
  get() {
    return this.#value;
  }
  subscribe(listener) {
    const own = () => listener();
    this.#listeners.add(own);
    if (this.#stopWatching === undefined) {
      const refresh = () => void this.load().catch(() => undefined);
      this.#stopWatching = this.#watch(refresh);
      refresh();
    }
    return () => {
      if (!this.#listeners.delete(own) || this.isWatched) return;
      this.#stopWatching?.();
      this.#stopWatching = undefined;
    };
  }
  load() {
    return this.#reads.run();
  }
  #take(next) {
    const previous = this.#value;
    this.#value = keepUnchanged(previous, next);
    if (this.#value !== previous) {
      // Each on its own, so that a listener's error is reported and stops no other.
      for (const listener of this.#listeners) queueMicrotask(() => this.#listeners.has(listener) && listener());
    }
    return this.#value;
  }
}
