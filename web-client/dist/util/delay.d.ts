/** Resolves after `delayMs`, or rejects when `signal` aborts. It then leaves no timer, which would keep a process or an object awake. */
export declare function delay(delayMs: number, signal: AbortSignal): Promise<void>;
