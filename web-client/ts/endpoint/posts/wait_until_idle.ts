/**
 * Implements `Endpoint.settled`, which tells a short-lived program when it can exit without leaving work undone. This
 * file waits for this tab's sends. The owning tab or process waits for everything else, in
 * `owner/wait_until_settled.ts`.
 */
import { invalidOptionsError } from "../../rules/errors.js";
import type { EndpointState } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import {
  cannotSendError,
  newestUnsentPostIds,
  REPORTED_BY_SETTLED,
  conversationsWithUnsent,
} from "../../rules/unsent_posts.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Values } from "../key_value_store.js";
import type { PendingSends } from "./pending_sends.js";

const QUIET_MS_DEFAULT = 1_000;

/** The options of `Endpoint.settled`. */
export interface SettledOptions {
  /**
   * How many milliseconds must pass without an envelope. The default of 1,000 gives an online member time to respond.
   */
  readonly quietMs?: number;
  /** Stops the wait. */
  readonly signal?: AbortSignal;
}

/** @internal */
export async function waitUntilIdle(
  client: EndpointClient,
  pending: PendingSends,
  { quietMs = QUIET_MS_DEFAULT, signal }: SettledOptions,
): Promise<void> {
  if (!Number.isFinite(quietMs) || quietMs < 0) throw invalidOptionsError("`quietMs` must be a non-negative number");
  // Loop, because a new send may start during the quiet period.
  do {
    await pending.waitUntilEmpty(signal);
    await client.call("settled", [quietMs], signal);
  } while (!pending.isEmpty);
}

/**
 * Throws `delivery-pending` if the endpoint, although idle, still has an unsent post that no earlier call has reported.
 *
 * @internal
 */
export async function throwIfNewlyUnsent(state: EndpointState, own: AgentAddress, values: Values): Promise<void> {
  const unsent = newestUnsentPostIds(state, own);
  if (unsent.size === 0 || state.connection.reason === "retired") return;
  const addresses = conversationsWithUnsent(state, own, await values.get<string[]>(REPORTED_BY_SETTLED));
  if (addresses.length === 0) return;
  await values.put(REPORTED_BY_SETTLED, [...unsent.values()]);
  throw cannotSendError(
    addresses,
    "will never be sent unless other members come online and this device then reconnects",
  );
}
