import type { LimitEvent } from "../events.js";
import { type Sign } from "../transport/agent_proof.js";
import type { Answer, Connection } from "../transport/connection.js";
import { Feed, type FeedEvent } from "./feed.js";
/** A call that failed. */
export interface Failed {
  /** `ErrorKind` in `src/transport/call.rs`. */
  readonly kind:
    | "retryable"
    | "rate-limited"
    | "refusal"
    | "credential-refused"
    | "credential-failed"
    | "failed-precondition"
    | "fault";
  readonly text: string;
  readonly routerInstance: string | undefined;
}
/** A call under way. */
export interface Call {
  readonly outcome: Promise<Answer | Failed>;
  cancel(): void;
}
/** The transport that is passed to the wasm module. */
export declare class CoreTransport {
  #private;
  /** Its calls carry the agent's proof. */
  readonly connection: Connection;
  /** Aborts when the deployment says that the agent is a retired device. */
  readonly retired: AbortSignal;
  constructor(connection: Connection, onLimit?: (event: LimitEvent) => void);
  /** Begins everything that the feed and the first proof need. None of it needs the agent, which may still be registering. */
  connect_early(): void;
  /** Cancels what {@link connect_early} began. */
  readonly close: () => void;
  prove_with(sign: Sign): void;
  proof_refused(): Promise<void>;
  start_call(path: string, message: Uint8Array, expectedRouterInstance: string | undefined): Call;
  open_feed(listener: (event: FeedEvent) => void): Feed;
  reconnect_now(): void;
}
