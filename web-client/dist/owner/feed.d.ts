/**
 * Reads an endpoint's topics for the wasm module; `src/transport/feed.rs` is the other side.
 *
 * It adds two rules to `TopicReader`. Positions are valid in one Router instance only: when the instance changes, every topic is
 * read again from its start. And a topic whose queue is full leaves the subscription until the engine has emptied that queue, so
 * a flood waits on the server.
 */
import { type Rpc } from "../backend/calls.js";
import type { Connection } from "../transport/connection.js";
import { type FeedEnvelope } from "./backlog.js";
export declare const GET_INSTANCE: Rpc;
/** Calls that were begun before they were needed. A failed one resolves with `undefined`. */
export type EarlyAnswers = Map<Rpc, Promise<unknown>>;
/** What a feed reports. Nothing follows `refused`. */
export type FeedEvent =
  | {
      readonly kind: "online";
      readonly instance: string;
    }
  | {
      readonly kind: "offline";
      readonly detail: string;
      readonly retryInMs: number;
    }
  | {
      readonly kind: "refused";
      readonly detail: string;
    }
  /** `take` has envelopes again. */
  | {
      readonly kind: "readable";
    };
/** The subscription of one endpoint. The listener is never called from inside a method, or after `close`. */
export declare class Feed {
  #private;
  constructor(connection: Connection, listener: (event: FeedEvent) => void, early?: EarlyAnswers);
  /** Starts to read a topic that is not being read. Its envelopes carry the number `reading`. */
  watch(topicBytes: Uint8Array, after: bigint, reading: bigint): void;
  /** Stops reading a topic, and discards its queued envelopes. */
  unwatch(reading: bigint): void;
  /** Returns the next envelope. Each topic keeps its order, and the topics take turns. */
  take(): FeedEnvelope | undefined;
  /** Returns a topic's first queued envelope whose sequence id is above `after`. `take` returns it too, in its turn. */
  peek(reading: bigint, after: bigint): FeedEnvelope | undefined;
  /** Whether the connection is up, and every envelope that the topic is known to have was taken. */
  isReadToHead(reading: bigint): boolean;
  /** Reconnects if a different instance answered a publish: the current stream would never deliver that envelope. */
  sawInstance(instance: string): void;
  close(): void;
}
