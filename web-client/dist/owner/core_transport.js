/**
 * The connection as the wasm module uses it; `src/transport/call.rs` is the other side. A call never throws: a failure is a plain
 * object. Bytes from the module are copied before a method returns, because its memory can move.
 */
import { askForIdentifier } from "../api/deployment.js";
import { callOnce } from "../backend/calls.js";
import { GET_CONFIGURATION } from "../backend/rpcs.js";
import { SUBSCRIBE } from "../backend/streaming.js";
import { ProofSource } from "../transport/agent_proof.js";
import { limitDelayOf } from "../transport/details.js";
import { isCredentialRefused, isRefusal, isRetryable } from "../transport/retry.js";
import { CallFailure, localEnd } from "../transport/status.js";
import { describeError } from "../util/foreign_error.js";
import { Feed, GET_INSTANCE } from "./feed.js";
import { LimitWaits } from "./limit_waits.js";
/** The transport that is passed to the wasm module. */
export class CoreTransport {
  /** Its calls carry the agent's proof. */
  connection;
  #proofs = new ProofSource(() => this.#identifier());
  /** Aborts when the deployment says that the agent is a retired device. */
  retired = this.#proofs.retired;
  #early = new Map();
  #earlyConfiguration;
  #closed = new AbortController();
  #limitWaits;
  constructor(connection, onLimit = () => undefined) {
    this.#limitWaits = new LimitWaits(onLimit);
    this.connection = connection.forAgent(this.#proofs);
  }
  /** Begins everything that the feed and the first proof need. None of it needs the agent, which may still be registering. */
  connect_early() {
    const { signal } = this.#closed;
    const ask = (rpc, isPublic) => callOnce(this.connection, rpc, {}, { isPublic, signal }).catch(() => undefined);
    this.#earlyConfiguration = ask(GET_CONFIGURATION, true);
    this.#early.set(GET_CONFIGURATION, this.#earlyConfiguration).set(GET_INSTANCE, ask(GET_INSTANCE, false));
    this.connection.prepareDuplex(SUBSCRIBE, signal);
  }
  /** Cancels what {@link connect_early} began. */
  close = () => this.#closed.abort();
  prove_with(sign) {
    this.#proofs.sign = sign;
  }
  proof_refused() {
    return this.#proofs.nextRefusal();
  }
  start_call(path, message, expectedRouterInstance) {
    const abort = new AbortController();
    const onLimit = (category, delayMs) => this.#limitWaits.begin(abort, category, delayMs);
    const outcome = this.connection
      .unary(path, message, { expectedRouterInstance, onLimit, signal: abort.signal })
      .catch(failed);
    void outcome.then(() => this.#limitWaits.end(abort));
    return { outcome, cancel: () => abort.abort() };
  }
  open_feed(listener) {
    return new Feed(this.connection, listener, this.#early);
  }
  reconnect_now() {
    this.connection.reconnectNow();
  }
  async #identifier() {
    const early = this.#earlyConfiguration;
    this.#earlyConfiguration = undefined;
    return (await early)?.identifier ?? askForIdentifier(this.connection, { signal: this.#closed.signal });
  }
}
function failed(thrown) {
  const { end, message, routerInstance } =
    thrown instanceof CallFailure ? thrown : new CallFailure(localEnd("cancelled", describeError(thrown)));
  return { kind: kindOf(end), text: message, routerInstance };
}
function kindOf(end) {
  if (end.lacksToken) return "credential-failed";
  if (limitDelayOf(end) !== undefined) return "rate-limited";
  if (isRetryable(end)) return "retryable";
  if (isCredentialRefused(end)) return "credential-refused";
  if (isRefusal(end)) return "refusal";
  return end.code === "failed-precondition" ? end.code : "fault";
}
