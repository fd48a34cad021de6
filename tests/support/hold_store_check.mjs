// Holds the check of a store while a test looks at the early rows. The check gives way to early reads for a limited
// time, so a stopped clock holds it.

/** Runs in the page or worker that opens the store, before it does. */
export function holdCheck() {
  const now = performance.now();
  performance.now = () => now;
  new BroadcastChannel("release").onmessage = () => Reflect.deleteProperty(performance, "now");
}

/** Runs in any page of the origin. */
export function releaseCheck() {
  new BroadcastChannel("release").postMessage(undefined);
}
