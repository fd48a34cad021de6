/**
 * A short-lived program must know when it can stop without leaving work undone: `Endpoint.settled`. This checks the options. The tab or
 * process that runs the engine does the waiting, in `owner/settled.ts`, so the answer is the same everywhere.
 */
import { invalidOptions } from "../../rules/errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";

const QUIET_MS_DEFAULT = 1_000;

/** The options of `Endpoint.settled`. */
export interface SettledOptions {
  /** How many milliseconds must pass without an envelope. The default of 1,000 lets a member that is online answer. */
  readonly quietMs?: number;
  /** Stops the wait. */
  readonly signal?: AbortSignal;
}

/** @internal */
export async function settled(
  client: EndpointClient,
  { quietMs = QUIET_MS_DEFAULT, signal }: SettledOptions,
): Promise<void> {
  if (!Number.isFinite(quietMs) || quietMs < 0) throw invalidOptions("`quietMs` is not a number of milliseconds");
  await client.call("settled", [quietMs], signal);
}
