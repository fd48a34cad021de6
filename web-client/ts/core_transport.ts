/**
 * The connection as the wasm module uses it; `src/transport/call.rs` is the other side. A call never throws: a failure is a plain
 * object. Bytes from the module are copied before a method returns, because its memory can move.
 */
import { askForIdentifier } from "./deployment.js";
import { Feed, type FeedEvent } from "./feed.js";
import { ProofSource, type Sign } from "./transport/agent_proof.js";
import type { Answer, Connection } from "./transport/connection.js";
import { limitDelayOf } from "./transport/details.js";
import { isCredentialRefused, isRefusal, isRetryable } from "./transport/retry.js";
import { CallFailure, type End, localEnd } from "./transport/status.js";

/** A call that failed. */
export interface Failed {
  /** `ErrorKind` in `src/transport/call.rs`. */
  readonly kind: "retryable" | "rate-limited" | "refusal" | "credential-refused" | "failed-precondition" | "fault";
  readonly text: string;
  readonly routerInstance: string | undefined;
}

/** A call under way. */
export interface Call {
  readonly outcome: Promise<Answer | Failed>;
  cancel(): void;
}

/** The transport that is passed to the wasm module. */
export class CoreTransport {
  /** Its calls carry the agent's proof. */
  readonly connection: Connection;
  readonly #proofs = new ProofSource(() => askForIdentifier(this.connection));

  constructor(connection: Connection) {
    this.connection = connection.forAgent(this.#proofs);
  }

  prove_with(sign: Sign): void {
    this.#proofs.sign = sign;
  }

  proof_refused(): Promise<void> {
    return this.#proofs.nextRefusal();
  }

  start_call(path: string, message: Uint8Array, expectedRouterInstance: string | undefined): Call {
    const abort = new AbortController();
    const options = { expectedRouterInstance, signal: abort.signal };
    return { outcome: this.connection.unary(path, message, options).catch(failed), cancel: () => abort.abort() };
  }

  open_feed(listener: (event: FeedEvent) => void): Feed {
    return new Feed(this.connection, listener);
  }

  reconnect_now(): void {
    this.connection.reconnectNow();
  }
}

function failed(thrown: unknown): Failed {
  const { end, message, routerInstance } = thrown instanceof CallFailure ? thrown : new CallFailure(localEnd("cancelled", String(thrown)));
  return { kind: kindOf(end), text: message, routerInstance };
}

function kindOf(end: End): Failed["kind"] {
  if (limitDelayOf(end) !== undefined) return "rate-limited";
  if (isRetryable(end)) return "retryable";
  if (isCredentialRefused(end)) return "credential-refused";
  if (isRefusal(end)) return "refusal";
  return end.code === "failed-precondition" ? end.code : "fault";
}
