/**
 * Keeps our objects working when an app wraps them in a Proxy, as Vue's `ref` does. An unbound method would receive the
 * Proxy as `this`, and the Proxy does not have the `#private` fields.
 */

const ORIGINAL = Symbol();

/**
 * Binds the methods and accessors of an instance's class to that instance. Every class exposed to users calls this in
 * its constructor.
 */
export function bindMembers(instance: object): void {
  const members: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(Object.getPrototypeOf(instance));
  for (const key of Reflect.ownKeys(members)) {
    if (key === "constructor") continue;
    const member = { ...members[key] };
    for (const kind of ["value", "get", "set"] as const) {
      const method: unknown = member[kind];
      // Avoid `bind`, because `await using` rejects a bound function in Node 24.
      if (typeof method === "function") member[kind] = (...args: unknown[]): unknown => method.apply(instance, args);
    }
    Object.defineProperty(instance, key, member);
  }
  // Expose the instance through a function, because a deep Proxy would wrap a plain property again.
  Object.defineProperty(instance, ORIGINAL, { value: () => instance, configurable: true });
}

/**
 * Returns the original instance behind any proxies, provided that it called {@link bindMembers}. Any other value is
 * returned unchanged.
 */
export function unwrapProxy<T>(value: T): T {
  return (value as { [ORIGINAL]?: () => T } | null | undefined)?.[ORIGINAL]?.() ?? value;
}
