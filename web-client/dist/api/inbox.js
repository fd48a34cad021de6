/** Reads unacknowledged messages without taking the endpoint's one subscription. */
import { HistoryError } from "../errors.js";
import { toDelivery } from "./messages.js";
/**
 * See `Endpoint.inbox`.
 *
 * @internal
 */
export async function* readInbox(client, { from = 0, follow = false, signal }) {
  if (!Number.isSafeInteger(from) || from < 0)
    throw new HistoryError("invalid-options", "`from` is not the `sequence` of a delivery");
  while (signal?.aborted !== true) {
    const raw = await client.request("peek", [from, follow], signal).catch((thrown) => {
      if (thrown !== signal?.reason) throw thrown;
      return undefined;
    });
    if (raw !== undefined) {
      const delivery = toDelivery(client, raw);
      from = delivery.sequence + 1;
      yield delivery;
    } else if (!follow) return;
  }
}
