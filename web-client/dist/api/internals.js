/** @internal */
export const internals = new WeakMap();
