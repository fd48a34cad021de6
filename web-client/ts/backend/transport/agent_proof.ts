/**
 * Caches and renews an agent's *proof*: a short-lived token that the wasm module signs with the agent's key. An
 * endpoint's calls carry it so that the deployment knows which agent is calling (docs/decisions/0013).
 */
import { Deferred } from "../../rules/util/deferred.js";
import { ClockOffset } from "../../time/offset.js";
import { isDeviceRetired, isProofRejected } from "./status_details.js";
import { CallFailure, type CallStatus } from "./status.js";

/** The age at which an agent's proof is renewed: halfway through its ten-minute lifetime. */
const RENEW_AFTER_SECONDS = 300;

/**
 * Signs an agent's proof (its short-lived identity token) for the deployment `identifier`. `nowSeconds` is in seconds
 * since the Unix epoch.
 */
export type ProofSigner = (identifier: string, nowSeconds: number) => string;

/**
 * Caches and renews an agent's proof, the short-lived signed token that identifies the agent to the deployment. Proofs
 * are timestamped using the deployment's clock, so an incorrect local clock does no harm.
 */
export class AgentProofSource {
  /** The function that signs proofs. It is unset until the agent is registered, and until then calls carry no proof. */
  sign: ProofSigner | undefined;
  readonly #fetchIdentifier: () => Promise<string>;
  /** The deployment's identifier, which is included in every proof. */
  #identifier: Promise<string> | undefined;
  #proof: { readonly text: string; readonly signedAt: number } | undefined;
  readonly #offset = new ClockOffset();
  #rejection = new Deferred<void>();
  readonly #retirement = new AbortController();
  /**
   * Aborts when the deployment reports that the agent is a retired device. All later calls fail with the abort reason.
   */
  readonly retired = this.#retirement.signal;

  /**
   * Creates a proof cache. `fetchIdentifier` must make a call to the deployment, so that the deployment's time is known
   * before a proof is signed.
   */
  constructor(fetchIdentifier: () => Promise<string>) {
    this.#fetchIdentifier = fetchIdentifier;
  }

  /**
   * Returns a valid proof, signing a new one if necessary, or `undefined` if the agent is not registered yet. Rejects
   * if `fetchIdentifier` rejects or the agent is retired.
   */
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

  /** The deployment's time minus the local time, or 0 until the deployment has responded. */
  get offsetMs(): number {
    return this.#offset.get() ?? 0;
  }

  /**
   * Returns the deployment's time minus the local time, or `undefined` until the deployment has responded. If the local
   * clock has jumped, first awaits `call`, which should make a request so that the offset is measured again.
   */
  async refreshClockOffsetMs(call: () => Promise<unknown>): Promise<number | undefined> {
    if (this.#offset.isEstimate()) await call();
    return this.#offset.get();
  }

  /**
   * Starts measuring the clock offset. Call it before a request, and pass the deployment's time from the response, in
   * seconds since the Unix epoch, to the returned function.
   */
  startOffsetMeasurement(): (seconds: number) => void {
    const take = this.#offset.startMeasurement();
    return (seconds) => take(seconds * 1_000 - Date.now());
  }

  /**
   * Inspects the final status of a call or stream, and returns the status to report in its place.
   *
   * If the proof was rejected, it is discarded and the status becomes `unavailable`, because the clock may have jumped
   * and the next proof may be accepted. For a retired device the status also becomes `unavailable`, because a permanent
   * rejection would close the endpoint, whose history must stay readable. Any other status is returned unchanged.
   */
  handleRejectionStatus(status: CallStatus): CallStatus {
    if (isDeviceRetired(status)) {
      this.#retirement.abort(new CallFailure({ ...status, code: "unavailable" }));
      return { ...status, code: "unavailable" };
    }
    if (!isProofRejected(status)) return status;
    this.#identifier = this.#proof = undefined;
    this.#rejection.resolve();
    this.#rejection = new Deferred();
    return { ...status, code: "unavailable" };
  }

  /** Resolves the next time the deployment rejects a proof. */
  nextRejection(): Promise<void> {
    return this.#rejection.promise;
  }
}
