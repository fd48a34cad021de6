/** Views, approvals and `serve` share one inbox, in every tab and process. So another of them may acknowledge a delivery first. */
import { hasCode } from "../../rules/errors.js";
import type { Delivery } from "../../rules/types.js";

/** Acknowledges a delivery, unless another reader has. */
export async function ensureAcknowledged({ acknowledge }: Pick<Delivery, "acknowledge">): Promise<void> {
  await acknowledge().catch((thrown: unknown) => {
    // Expected: the other reader came first.
    if (!hasCode(thrown, "not-found")) throw thrown;
  });
}
