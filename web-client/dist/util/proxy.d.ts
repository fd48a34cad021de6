/**
 * Lets objects with `#private` fields work behind a Proxy, such as Vue's `ref`. A method called on a Proxy gets the Proxy as
 * `this`, and the Proxy does not have the private fields.
 */
/** Binds the methods and getters of an instance's class to the instance. Every class that users get calls it when constructed. */
export declare function bindMembers(instance: object): void;
/** The instance behind any proxies, if it called {@link bindMembers}. Any other value is returned as it is. */
export declare function unwrap<T>(value: T): T;
