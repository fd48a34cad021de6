/**
 * The deployment can refuse a call because its token or its agent's proof is out of date. This supplies both for each attempt of one
 * unary call, and decides whether new ones are worth another attempt.
 *
 * A *proof* is a short-lived token that the agent signs; see `agent_proof.ts`. Each of the two is renewed once, so there are three
 * attempts at most.
 */
import type { ProofSource } from "./agent_proof.js";
import type { CallerIdentity, CredentialSource } from "./credential.js";
import { isDeviceRetired, isProofRefused } from "./details.js";
import { CallFailure } from "./status.js";

export class CallCredentials {
  readonly #credential: CredentialSource;
  readonly #proofs: ProofSource | undefined;
  #failures = 0;
  #refusedToken: string | undefined;

  constructor(credential: CredentialSource, proofs: ProofSource | undefined) {
    this.#credential = credential;
    this.#proofs = proofs;
  }

  /** The token and the proof for the next attempt. */
  async next(): Promise<CallerIdentity> {
    const [token, proof] = await Promise.all([this.#credential.token(this.#refusedToken), this.#proofs?.proof()]);
    return { token, proof };
  }

  /** Takes the failure of an attempt, and what that attempt sent. Returns `retry`, or the failure that ends the call. */
  failed(failure: CallFailure, { token, proof }: CallerIdentity): CallFailure | "retry" {
    const { end } = failure;
    const proofs = this.#proofs;
    this.#failures += 1;
    if (proofs !== undefined && isDeviceRetired(end)) return new CallFailure(proofs.review(end));
    // A proxy that checks the token answers HTTP 401. A new token helps there too.
    if (end.code !== "unauthenticated") return failure;
    if (proofs !== undefined && isProofRefused(end)) {
      // The review also drops the proof, so the next attempt signs a new one.
      const reviewed = proofs.review(end);
      return this.#failures === 1 ? "retry" : new CallFailure(reviewed);
    }
    if (this.#credential.isRenewable && this.#refusedToken === undefined) {
      // The one renewal is used, even if there was no token.
      this.#refusedToken = token ?? "";
      return "retry";
    }
    const isRegistered = proof !== undefined;
    return new CallFailure(this.#credential.review(end, isRegistered), failure.routerInstance);
  }
}
