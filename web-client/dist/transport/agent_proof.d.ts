import { type End } from "./status.js";
/** Signs a proof for the deployment with this identifier, dated in seconds since the Unix epoch. */
export type Sign = (identifier: string, nowSeconds: number) => string;
/** Caches one agent's latest proof. Proofs are dated by the deployment's clock, so a wrong local clock does no harm. */
export declare class ProofSource {
  #private;
  /** Unset until the agent is registered. Calls carry no proof until then. */
  sign: Sign | undefined;
  /** Aborts when the deployment says that the agent is a retired device. The reason is the failure of all later calls. */
  readonly retired: AbortSignal;
  /** `fetchIdentifier` must call the deployment, so that its time is known before a proof is signed. */
  constructor(fetchIdentifier: () => Promise<string>);
  /** Returns a current proof. Rejects if `fetchIdentifier` does, or if the agent is retired. */
  proof(): Promise<string | undefined>;
  /** The deployment's time minus the local time; 0 until the deployment has answered. */
  get offsetMs(): number;
  /** Takes the deployment's time from a response, in seconds since the Unix epoch. */
  readonly setTime: (seconds: number) => void;
  /**
   * Looks at the end of a call or stream. A refused proof is dropped, and the end becomes `unavailable`: the clock may have
   * jumped, and the next proof may pass. A retired device gets `unavailable` too: a refusal would end its endpoint, and its history
   * must stay readable. Other ends are returned unchanged.
   */
  review(end: End): End;
  /** Resolves when the deployment next refuses a proof. */
  nextRefusal(): Promise<void>;
}
