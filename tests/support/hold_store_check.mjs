// Pauses the verification of a store, so that a test can inspect the rows that are shown before verification finishes.
// The client delays verification for a short time to let the first reads go ahead, so freezing the clock keeps it
// paused.

/**
 * Pauses store verification by freezing `performance.now`. Run this in the page or worker that will open the store,
 * before the store is opened.
 */
export function holdCheck() {
  const now = performance.now();
  performance.now = () => now;
  new BroadcastChannel("release").onmessage = () => Reflect.deleteProperty(performance, "now");
}

/** Resumes the store verification that `holdCheck` paused. Run this in any page of the same origin. */
export function releaseCheck() {
  new BroadcastChannel("release").postMessage(undefined);
}
