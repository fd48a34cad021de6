/**
 * Detects when a connection may have silently broken or recovered: the browser goes offline or online, or the page
 * becomes visible. (A frozen page reopens its endpoint instead; see `tabs/tab_client.ts`.)
 */
/** Calls `wake` on each of those events. Returns a function that stops watching. */
export declare function watchForWaking(wake: () => void): () => void;
