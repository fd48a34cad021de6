/**
 * The deployment must know which agent makes a call. So an endpoint's calls carry a *proof*: a short-lived token that the wasm module
 * signs with the agent's key. This caches and renews it (docs/decisions/0013).
 */
import { Deferred } from "../../rules/util/deferred.js";
import { ClockOffset } from "../../time/offset.js";
import { isDeviceRetired, isProofRefused } from "./details.js";
import { CallFailure, type End } from "./status.js";

/** A proof is valid for ten minutes, and is replaced after five. */
const RENEW_AFTER_SECONDS = 300;

/** Signs a proof for the deployment with this identifier, dated in seconds since the Unix epoch. */
export type Sign = (identifier: string, nowSeconds: number) => string;

/** Caches one agent's latest proof. Proofs are dated by the deployment's clock, so a wrong local clock does no harm. */
export class ProofSource {
  /** Unset until the agent is registered. Calls carry no proof until then. */
  sign: Sign | undefined;
  readonly #fetchIdentifier: () => Promise<string>;
  /** The deployment's identifier, which every proof names. */
  #identifier: Promise<string> | undefined;
  #proof: { readonly text: string; readonly signedAt: number } | undefined;
  readonly #offset = new ClockOffset();
  #refusal = new Deferred<void>();
  readonly #retirement = new AbortController();
  /** Aborts when the deployment says that the agent is a retired device. The reason is the failure of all later calls. */
  readonly retired = this.#retirement.signal;

  /** `fetchIdentifier` must call the deployment, so that its time is known before a proof is signed. */
  constructor(fetchIdentifier: () => Promise<string>) {
    this.#fetchIdentifier = fetchIdentifier;
  }

  /** Returns a current proof. Rejects if `fetchIdentifier` does, or if the agent is retired. */
  async proof(): Promise<string | undefined> {
    const { sign } = this;
    if (sign === undefined) return undefined;
    this.retired.throwIfAborted();
    const identifier = await (this.#identifier ??= this.#fetchIdentifier().catch((thrown: unknown) => {
      this.#identifier = undefined;
      throw thrown;
    }));
    const now = Math.floor((Date.now() + this.offsetMs) / 1_000);
    if (this.#proof === undefined || Math.abs(now - this.#proof.signedAt) >= RENEW_AFTER_SECONDS) {
      this.#proof = { text: sign(identifier, now), signedAt: now };
    }
    return this.#proof.text;
  }

  /** The deployment's time minus the local time; 0 until the deployment has answered. */
  get offsetMs(): number {
    return this.#offset.get() ?? 0;
  }

  /** Like `offsetMs`, but `undefined` until the deployment has answered. After a jump of the local clock, it first waits for `call`. */
  async checkedOffsetMs(call: () => Promise<unknown>): Promise<number | undefined> {
    if (this.#offset.isEstimate()) await call();
    return this.#offset.get();
  }

  /** Call this before a request. The result takes the deployment's time from its response, in seconds since the Unix epoch. */
  timeTaker(): (seconds: number) => void {
    const take = this.#offset.measure();
    return (seconds) => take(seconds * 1_000 - Date.now());
  }

  /**
   * Looks at the end of a call or stream. A refused proof is dropped, and the end becomes `unavailable`: the clock may have
   * jumped, and the next proof may pass. A retired device gets `unavailable` too: a refusal would end its endpoint, and its history
   * must stay readable. Other ends are returned unchanged.
   */
  review(end: End): End {
    if (isDeviceRetired(end)) {
      this.#retirement.abort(new CallFailure({ ...end, code: "unavailable" }));
      return { ...end, code: "unavailable" };
    }
    if (!isProofRefused(end)) return end;
    this.#identifier = this.#proof = undefined;
    this.#refusal.resolve();
    this.#refusal = new Deferred();
    return { ...end, code: "unavailable" };
  }

  /** Resolves when the deployment next refuses a proof. */
  nextRefusal(): Promise<void> {
    return this.#refusal.promise;
  }
}
