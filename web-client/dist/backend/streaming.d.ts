import type { Attempt } from "./attempt.js";
export declare const SUBSCRIBE = "/xmtp.backend.v1.SubscriptionService/Subscribe";
/** A stream's transport: a WebSocket or a response body. */
export type StreamKind = "socket" | "body";
/** The kinds of stream that may get through and can carry all topics, best first. */
export declare function usableStreams({ connection, interest, limits }: Attempt): StreamKind[];
/** Whether a stream gets through now. Opens each usable kind in turn and waits for its first frame. */
export declare function canStream(attempt: Attempt): Promise<boolean>;
/** Reads one stream until it ends. */
export declare function readStream(attempt: Attempt, kind: StreamKind): Promise<void>;
