// The shape of an entry in worker/actions.ts.

import type { UserAddress } from "@conclave/client";
import type { z } from "zod";

/** Something that the assistant does only after a user has approved its terms. */
export interface ApprovableAction<Terms extends z.ZodObject = z.ZodObject> {
  /** What the action does, in one sentence. A language model chooses the action by it. */
  purpose: string;
  /** The schema of the terms. They are stored as JSON and parsed again, so do not transform their values. */
  terms: Terms;
  /** States every term in one line of text. This is what the user approves, and what the receipt shows. */
  describe(terms: z.output<Terms>): string;
  /**
   * Performs the action. **It must be idempotent,** because it is retried for an hour after a crash, a timeout or any
   * error other than an `ActionFailure`.
   */
  run(terms: z.output<Terms>, context: ActionContext): Promise<void>;
}

export interface ActionContext {
  /** The user who approved the terms. That is only consent, so check that this user is entitled to the action. */
  user: UserAddress;
  /** Identifies the approval, and is the same in every attempt. */
  key: string;
  /** Aborts after 10 seconds. Pass it to `fetch`. */
  signal: AbortSignal;
}

/** Thrown by `run` if the action has not happened and retrying cannot help. The user is shown the message. */
export class ActionFailure extends Error {}

/** Returns `action` unchanged. It lets TypeScript infer the type of the terms from their schema. */
export const defineAction = <Terms extends z.ZodObject>(action: ApprovableAction<Terms>): ApprovableAction => action;
