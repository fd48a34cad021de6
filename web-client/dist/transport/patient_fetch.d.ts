/**
 * The runtime's `fetch`, without the runtime's own time limits. Node and Bun give up after 300 seconds without headers or
 * data. Every call and stream here has a deadline of its own, which may be longer.
 */
/** Like `fetch`. Only the signal limits the wait. */
export declare const patientFetch: (url: string, init: RequestInit) => Promise<Response>;
