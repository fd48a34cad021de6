/** Timers for delays that a caller or a deployment chooses. Only a constant may go to `setTimeout` itself; a test checks that. */
/** Calls `callback` after `delayMs`, however long that is. Returns the function that cancels the timer. */
export declare function startTimer(callback: () => void, delayMs: number): () => void;
