/** Keeps this device's `since` (`rules/messages/since.ts`), and asks its user's other devices for the messages before it. */
import type { Endpoint } from "../../endpoint/index.js";
import { helloContent } from "../../rules/approvals/format.js";
import { ConclaveError } from "../../rules/errors.js";
import { type Presence, withReport } from "../../rules/messages/since.js";
import { sendSignal } from "./members.js";

const PRESENCE = "threads/presence";
/** The `since` for which this device has said hello. */
const GREETED = "threads/greeted";

const REPORT_LIMIT = {
  ms: 10_000,
  late: () => new ConclaveError("network-unavailable", "the Registry does not answer", { retryable: true }),
};

/**
 * From which time on this device has had its user's messages.
 *
 * @throws unless the Registry knows that this device is open. It may have been idle.
 */
export async function sinceOf(endpoint: Endpoint): Promise<number> {
  const { user, address, clock, userRegistry, exemptValues } = endpoint;
  if (user === undefined) return 0;
  const devices = await clock.withDeadline(REPORT_LIMIT, undefined, (signal) => userRegistry.reportedOpen(signal));
  const reported = (stored?: Presence) => withReport(stored, address, devices, endpoint.now());
  return ((await exemptValues.update(PRESENCE, reported)) as Presence).since;
}

/** Says hello to the own user's other devices, once for each `since`. */
export async function greetOwnDevices(endpoint: Endpoint): Promise<void> {
  const { user, exemptValues } = endpoint;
  const since = await sinceOf(endpoint);
  if (user === undefined || since === 0 || (await exemptValues.get(GREETED)) === since) return;
  await sendSignal(endpoint, user, `threads/hello/${since}`, helloContent(endpoint.now()));
  await exemptValues.put(GREETED, since);
}
