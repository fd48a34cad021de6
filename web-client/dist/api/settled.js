/** Checks the options of `Endpoint.settled`. The store's owner does the waiting, so the answer is the same in every tab. */
import { HistoryError } from "../errors.js";
const QUIET_MS_DEFAULT = 1_000;
/** @internal */
export async function settled(client, { quietMs = QUIET_MS_DEFAULT, signal }) {
  if (!Number.isFinite(quietMs) || quietMs < 0)
    throw new HistoryError("invalid-options", "`quietMs` is not a number of milliseconds");
  await client.request("settled", [quietMs], signal);
}
