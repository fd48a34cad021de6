/**
 * This agent's recipient at the backend (PUSH, section 5). Start at `Recipient.update`.
 *
 * Every change is stored before the call that makes it. So after a crash or a lost answer, the next update knows what the backend
 * may have, and can also remove it.
 */
import type { Rpc } from "../../backend/calls.js";
import { PushError } from "../../errors.js";
/** How often a running endpoint renews its recipient. A recipient lasts at least a day. */
export declare const RENEW_MS: number;
/** Where pushes go. Bytes are in base64url. */
export type Target =
  | {
      readonly kind: "webhook";
      readonly url: string;
      readonly signingKey?: string | undefined;
    }
  | {
      readonly kind: "browser";
      readonly url: string;
      readonly p256dh: string;
      readonly auth: string;
      readonly title: string;
      readonly navigate: string;
      readonly requests: boolean;
    };
/** What a {@link Recipient} uses. */
export interface Surroundings {
  /** Resolves when the row is on disk. */
  store(row: string): Promise<void>;
  /** See `push_topics` in `src/endpoint/push.rs`. */
  topics(isProgram: boolean, wantsRequests: boolean): Promise<string[]>;
  call(rpc: Rpc, value: object): Promise<unknown>;
  /** The deployment's time, in milliseconds since the epoch. */
  now(): number;
  /** Called when the backend has dropped a webhook, which is then registered again. */
  onDropped(error: PushError): void;
}
/** Call one method at a time. */
export declare class Recipient {
  #private;
  /** Without a stored row, draws the id and the secrets (PUSH-201). */
  constructor(stored: string | undefined, around: Surroundings);
  get isEnabled(): boolean;
  /** The lasting problem, if there is one. */
  get problem(): PushError | undefined;
  /** Stores the wish for pushes to `target`. {@link update} tells the backend. */
  enable(target: Target): Promise<void>;
  /** Stores the wish for no more pushes. {@link update} tells the backend. */
  disable(): Promise<void>;
  /**
   * Makes the backend's recipient match the wish and the engine's topics, and renews it. Makes no call if nothing is due. Returns
   * a problem that a retry would not cure.
   *
   * @throws {@link PushError} if a retry may help, or the errors of the store.
   */
  update(): Promise<PushError | undefined>;
}
