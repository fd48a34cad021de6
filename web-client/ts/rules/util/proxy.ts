/**
 * An app may wrap our objects in a Proxy, as Vue's `ref` does. A method then gets the Proxy as `this`, and the Proxy does not have the
 * `#private` fields. Binding the methods lets such objects work.
 */

const ORIGINAL = Symbol();

/** Binds the methods and getters of an instance's class to the instance. Every class that users get calls it when constructed. */
export function bindMembers(instance: object): void {
  const members: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(Object.getPrototypeOf(instance));
  for (const key of Reflect.ownKeys(members)) {
    if (key === "constructor") continue;
    const member = { ...members[key] };
    for (const kind of ["value", "get", "set"] as const) {
      const method: unknown = member[kind];
      // Not `bind`: in Node 24, `await using` refuses a bound function.
      if (typeof method === "function") member[kind] = (...args: unknown[]): unknown => method.apply(instance, args);
    }
    Object.defineProperty(instance, key, member);
  }
  // A function, because a deep Proxy would wrap the instance again if it were a plain property.
  Object.defineProperty(instance, ORIGINAL, { value: () => instance, configurable: true });
}

/** The instance behind any proxies, if it called {@link bindMembers}. Any other value is returned as it is. */
export function unwrap<T>(value: T): T {
  return (value as { [ORIGINAL]?: () => T } | null | undefined)?.[ORIGINAL]?.() ?? value;
}
