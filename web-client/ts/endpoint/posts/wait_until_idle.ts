/**
 * Implements the waits of `Endpoint.settled` and `Endpoint.close`, which let a short-lived program exit without leaving
 * work undone. This file waits for this tab's sends. The owning tab or process waits for everything else, in
 * `owner/wait_until_settled.ts`.
 */
import { browser } from "../../hosts/browser/browser.js";
import { invalidOptionsError } from "../../rules/errors.js";
import { cannotSendError, newestUnsentPostIds, REPORTED_BY_SETTLED } from "../../rules/unsent_posts.js";
import type { EndpointInternals } from "../internals.js";

const QUIET_MS_DEFAULT = 1_000;
/** How long `close` waits for outgoing messages to be sent. */
const DRAIN_MS = 3_000;

/** The options of `Endpoint.settled`. */
export interface SettledOptions {
  /**
   * How many milliseconds must pass without an envelope. The default of 1,000 gives an online member time to respond.
   */
  readonly quietMs?: number;
  /** Stops the wait. */
  readonly signal?: AbortSignal;
}

/** @internal Waits like `settled`, but does not fail if a stored post remains unsent. */
export async function waitUntilIdle(
  { client, pendingSends }: EndpointInternals,
  { quietMs = QUIET_MS_DEFAULT, signal }: SettledOptions,
): Promise<void> {
  if (!Number.isFinite(quietMs) || quietMs < 0) throw invalidOptionsError("`quietMs` must be a non-negative number");
  // Loop, because a new send may start during the quiet period.
  do {
    await pendingSends.waitUntilEmpty(signal);
    await client.call("flushOutbox", [true], signal);
    await client.call("settled", [quietMs], signal);
  } while (!pendingSends.isEmpty);
}

/** @internal Gives the posts up to `DRAIN_MS` to be stored and sent. Returns `undefined` if none can be waiting. */
export function drain({ host, client, events, pendingSends, log }: EndpointInternals): Promise<unknown> | undefined {
  // A script typically closes as soon as its post is certified locally, when its vote may not have been sent to the
  // other members yet.
  const isBrowser = host === browser;
  const publishes = !client.isReadOnly && (!isBrowser || events.state().connection.state === "online");
  const flush = async (signal: AbortSignal): Promise<void> => {
    await pendingSends.waitUntilEmpty(signal);
    // Another process that runs the engine continues sending after this one has closed, whereas a browser's engine may
    // run in a worker that ends with this tab.
    if (!publishes || (!isBrowser && events.state().role !== "owner")) return;
    await client.call("flushOutbox", [false], signal);
    await client.call("drain", [true], signal);
  };
  if (!publishes && pendingSends.isEmpty) return undefined;
  return flush(AbortSignal.timeout(DRAIN_MS)).catch(log.failureHandler("sending before closing"));
}

/**
 * Throws `delivery-pending` if the endpoint, although idle, has a post that cannot leave the outbox, or an unsent
 * one that no earlier call has reported.
 *
 * @internal
 */
export async function throwIfNewlyUnsent({ client, events, address, exemptValues }: EndpointInternals): Promise<void> {
  const outbox = await client.call("listUnsent", []);
  const state = events.state();
  if (state.connection.reason === "retired") return;
  // The caller can remove such a post, so it is reported every time.
  const stuck = new Set(outbox.flatMap((entry) => (entry.outlook === "stuck" ? entry.address : [])));
  if (stuck.size > 0) throw cannotSendError([...stuck], "cannot leave the outbox: its row gives the reason");
  const unsent = newestUnsentPostIds(state, address);
  if (unsent.size === 0) return;
  const reported = (await exemptValues.get<string[]>(REPORTED_BY_SETTLED)) ?? [];
  const addresses = [...unsent].flatMap(([to, postId]) => (reported.includes(postId) ? [] : to));
  if (addresses.length === 0) return;
  await exemptValues.put(REPORTED_BY_SETTLED, [...unsent.values()]);
  throw cannotSendError(
    addresses,
    "will never be sent unless other members come online and this device then reconnects",
  );
}
