/**
 * Implements `Endpoint.inbox`. Only one loop may read `Endpoint.messages`, but other code also needs to see the
 * unacknowledged messages. The inbox is therefore read by `sequence`, which supports any number of readers and never
 * takes a message away from that loop.
 */
import { invalidOptionsError } from "../../rules/errors.js";
import { INBOX_PAGE_MAX } from "../../owner/raw_events.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { type Delivery, toDelivery } from "./delivery.js";

/** Options for `Endpoint.inbox`. */
export interface InboxOptions {
  /** The `sequence` to start at. Deliveries with a lower `sequence` are skipped. */
  readonly from?: number;
  /** Whether to wait for new messages after the last one. By default, the iteration ends there. */
  readonly follow?: boolean;
  /**
   * Whether to read deliveries in batches, in which case a delivery may already be acknowledged by the time it is
   * yielded. All other options except `from` are then ignored.
   *
   * @internal
   */
  readonly inPages?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}

/**
 * Implements `Endpoint.inbox`.
 *
 * @internal
 */
export async function* readInbox(
  client: EndpointClient,
  { from = 0, follow = false, inPages = false, signal }: InboxOptions,
): AsyncIterableIterator<Delivery> {
  if (!Number.isSafeInteger(from) || from < 0) throw invalidOptionsError("`from` must be the `sequence` of a delivery");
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
