/**
 * Only one loop may read `Endpoint.messages`, but other code also needs to see the unacknowledged messages. `Endpoint.inbox` reads them
 * by their `sequence`, so any number of readers can do that, and none takes a message from that loop.
 */
import { invalidOptions } from "../../rules/errors.js";
import { INBOX_PAGE_MAX } from "../../owner/messages.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Delivery } from "../../rules/types.js";
import { toDelivery } from "./messages.js";

/** How to read the inbox. */
export interface InboxOptions {
  /** Skips deliveries with a lower `sequence`. */
  readonly from?: number;
  /** Waits for new messages after the last one. By default the iteration ends there. */
  readonly follow?: boolean;
  /**
   * Reads many deliveries with one call, so one may have been acknowledged by the time it is yielded. It takes no option but `from`.
   *
   * @internal
   */
  readonly inPages?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}

/**
 * See `Endpoint.inbox`.
 *
 * @internal
 */
export async function* readInbox(
  client: EndpointClient,
  { from = 0, follow = false, inPages = false, signal }: InboxOptions,
): AsyncIterableIterator<Delivery> {
  if (!Number.isSafeInteger(from) || from < 0) throw invalidOptions("`from` is not the `sequence` of a delivery");
  if (inPages) return yield* readPages(client, from);
  while (signal?.aborted !== true) {
    const raw = await client.call("peek", [from, follow], signal).catch((thrown: unknown) => {
      if (thrown !== signal?.reason) throw thrown;
      return undefined;
    });
    if (raw === undefined) return;
    const delivery = toDelivery(client, raw);
    from = delivery.sequence + 1;
    yield delivery;
  }
}

async function* readPages(client: EndpointClient, from: number): AsyncGenerator<Delivery, undefined> {
  for (;;) {
    const page = await client.call("peekPage", [from]);
    for (const raw of page) {
      const delivery = toDelivery(client, raw);
      from = delivery.sequence + 1;
      yield delivery;
    }
    if (page.length < INBOX_PAGE_MAX) return;
  }
}
