/**
 * The interface between `Endpoint` and the engine, which may run in another tab. Arguments, results and events are plain values
 * that `postMessage` can copy.
 */
import type { AgentPage } from "../owner/directory.js";
import type { SignedHeads } from "../api/ending.js";
import type { ConclaveError } from "../errors.js";
import type { EndpointEvent } from "../events.js";
import type { BEGIN } from "./live_state.js";
import type { Contact, RawRequest, Standing } from "../api/requests.js";
import type { Statistics } from "../transport/statistics.js";
import type { Content, Conversation, Ed25519Jwk } from "../types.js";

/** A delivery as the store has it. Only the tab that reads the message parses it. */
export type RawDelivery = readonly [token: string, messageJson: string, standing: Standing, sequence: string];

/** Every request that a tab can make. `local_endpoint.ts` runs them. */
export interface Operations {
  send(to: string, contentJson: string, postId: string): void;
  peek(from: number, waits: boolean): RawDelivery | undefined;
  agents(after: string): AgentPage;
  drain(): void;
  subscribe(): number;
  next(subscription: number): RawDelivery | undefined;
  unsubscribe(subscription: number): void;
  acknowledge(token: string): void;
  history(address: string, queryJson: string): string;
  signHead(conversationId: string, placesToAsk: number, sinceMs: number): SignedHeads;
  timestamp(sha256: string): string;
  requests(): RawRequest[];
  contacts(): Contact[];
  preview(address: string): Content | null;
  choose(choice: "accept" | "admit" | "know" | "block" | "unblock", address: string): void;
  conversations(): Conversation[];
  isRegistered(agent: string): boolean;
  registryKey(): Ed25519Jwk;
  checkRegistryKey(keyJson: string): void;
  safetyNumber(own: string, other: string): string;
  retire(url: string): void;
  statistics(): Statistics;
  clearStatistics(): void;
  wake(): void;
}

export type Operation = keyof Operations;
export type ResultOf<O extends Operation> = ReturnType<Operations[O]>;

/** Receives `BEGIN` and the current state, then every event. */
export type Watcher = (events: readonly (EndpointEvent | typeof BEGIN)[]) => void;

/** This tab's access to an open endpoint. It rejects with typed errors. */
export interface EndpointClient {
  /** Resolves when the endpoint has ended, with the failure that ended it if there was one. */
  readonly closed: Promise<ConclaveError | undefined>;
  /** Runs an operation. Rejects with the signal's reason when the signal aborts. */
  request<O extends Operation>(
    operation: O,
    args: Parameters<Operations[O]>,
    signal?: AbortSignal,
  ): Promise<ResultOf<O>>;
  /** Returns a function that stops watching. */
  watch(watcher: Watcher): () => void;
  /**
   * The one subscription to deliveries. It is taken at the first read.
   *
   * @throws {@link ListenError} `already-listening`
   */
  subscribe(): Subscription;
  /** Resolves when this tab has released the store. */
  close(): Promise<void>;
}

/** The subscription to deliveries. */
export interface Subscription {
  /** The next delivery; `undefined` after `cancel` or when the endpoint was closed. */
  next(): Promise<RawDelivery | undefined>;
  /** Frees the subscription for the next caller. */
  cancel(): Promise<void>;
}
