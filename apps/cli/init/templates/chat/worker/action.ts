// The shape of an entry in worker/actions.ts.

import type { Action } from "@conclave/client/cloudflare";
import type { z } from "zod";

export { ActionFailure } from "@conclave/client/cloudflare";

/** An action whose terms are a Zod object, from which this app derives a command or a language model's tool. */
export interface ApprovableAction<Terms extends z.ZodObject = z.ZodObject> extends Action<z.output<Terms>> {
  /** What the action does, in one sentence. A language model chooses the action by it. */
  purpose: string;
  terms: Terms & Action<z.output<Terms>>["terms"];
}

/** Returns `action` unchanged. It lets TypeScript infer the type of the terms from their schema. */
export const defineAction = <Terms extends z.ZodObject>(action: ApprovableAction<Terms>): ApprovableAction => action;
