/**
 * Supplies the bearer token and the agent's proof for each attempt of a unary call, and decides whether to retry with
 * fresh ones when the deployment rejects either as out of date.
 *
 * A *proof* is a short-lived token signed by the agent; see `agent_proof.ts`. The token and the proof are each renewed
 * at most once, so there are at most three attempts.
 */
import type { AgentProofSource } from "./agent_proof.js";
import type { CallerIdentity, CredentialSource } from "./credential.js";
import { isDeviceRetired, isProofRejected } from "./status_details.js";
import { CallFailure } from "./status.js";

export class CallCredentials {
  readonly #credential: CredentialSource;
  readonly #proofs: AgentProofSource | undefined;
  #failures = 0;
  #rejectedToken: string | undefined;

  constructor(credential: CredentialSource, proofs: AgentProofSource | undefined) {
    this.#credential = credential;
    this.#proofs = proofs;
  }

  /** Returns the bearer token and the agent's proof for the next attempt. */
  async nextCallerIdentity(): Promise<CallerIdentity> {
    const [token, proof] = await Promise.all([this.#credential.token(this.#rejectedToken), this.#proofs?.proof()]);
    return { token, proof };
  }

  /**
   * Handles a failed attempt, given the credentials that it sent. Returns `retry` if fresh credentials may help, or
   * otherwise the failure that ends the call.
   */
  onFailure(failure: CallFailure, { token, proof }: CallerIdentity): CallFailure | "retry" {
    const { status } = failure;
    const proofs = this.#proofs;
    this.#failures += 1;
    if (proofs !== undefined && isDeviceRetired(status)) return new CallFailure(proofs.handleRejectionStatus(status));
    // The status need not come from the deployment: a proxy that checks the token responds with HTTP 401, and a new
    // token helps there too.
    if (status.code !== "unauthenticated") return failure;
    if (proofs !== undefined && isProofRejected(status)) {
      // `handleRejectionStatus` also discards the proof, so the next attempt signs a new one.
      const reviewed = proofs.handleRejectionStatus(status);
      return this.#failures === 1 ? "retry" : new CallFailure(reviewed);
    }
    if (this.#credential.isRenewable && this.#rejectedToken === undefined) {
      // A call may renew its token only once. Record that it has, using an empty string if no token was sent.
      this.#rejectedToken = token ?? "";
      return "retry";
    }
    const isRegistered = proof !== undefined;
    return new CallFailure(this.#credential.classifyAuthFailure(status, isRegistered), failure.routerInstance);
  }
}
