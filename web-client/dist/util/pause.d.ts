/** Lets long computations yield to the event loop. */
/** Yields so that the page can paint and handle input. Avoids timers, which hidden pages throttle. */
export declare function pause(): Promise<void>;
/** Like {@link pause}, but also lets waiting network and storage events run. `scheduler.yield` resumes ahead of them. */
export declare function nextTask(): Promise<void>;
