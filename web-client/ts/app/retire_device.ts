/** The public function `retireDevice`, which revokes a device at the Registry when its user gives it up or loses it. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { CancelOptions } from "../endpoint/posts/delivery.js";
import { checkAgentAddress, looksLikeDevice } from "../rules/addresses.js";
import { ConclaveError } from "../rules/errors.js";
import type { AgentAddress } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { checkCancelOptions, checkUser } from "./devices.js";
import { RetirementGuard } from "./retirement_guard.js";

/**
 * Permanently revokes one of the current user's devices, by default this one. Idempotent. The device keeps its history
 * until `Endpoint.deleteStore` is called on it.
 *
 * - Before retiring itself, this device waits until it has published its vote for each of its posts, including those
 *   from earlier sends in all its tabs. If a post still needs the device after 10 to 20 seconds, the call fails with
 *   `delivery-pending` and the device is not retired.
 * - If that happens even though the device is online, for example because a member is absent or a limit holds back the
 *   device's vote, the error is not `retryable`. Warn the user, because later calls ignore the post, even after a
 *   restart, and it is then never certified.
 * - The call also fails with `delivery-pending`, once, if a send in this tab fails while the call is waiting.
 * - A post sent during the call is either published too, or rejected with `certification-unavailable`.
 * - A retired device can still be opened. Its `state.connection.reason` is `retired`, and sending fails with
 *   `device-retired`.
 * - The device remains a member of its groups. A group certifies posts only while more than two thirds of its members
 *   remain, so a group of three ends. If a group continues, a modified client on the retired device can still read it.
 * - Pushes to the device stop within ten seconds.
 * - `serve` may drop messages from the device that it has not handled yet, so wait for the replies first.
 */
export async function retireDevice(
  endpoint: Endpoint,
  agent?: AgentAddress,
  options: CancelOptions = {},
): Promise<void> {
  checkCancelOptions(options);
  if (agent === undefined) agent = endpoint.address;
  checkAgentAddress(agent);
  const { user } = endpoint;
  checkUser(user);
  if (!looksLikeDevice(agent)) throw new ConclaveError("not-found", `${agent} is not a device`);
  const { client, log, opened, userRegistry } = internalsOf(endpoint);
  await abortable(opened, options.signal);
  // The deployment rejects all calls from a retired device, so this device must publish its posts and disable push
  // before it retires itself.
  const { push, connection } = endpoint.state;
  const retire = async (): Promise<void> => {
    await userRegistry.retire(agent, options.signal);
    // The device is retired even if this lookup fails, in which case the next one updates the stored list.
    const lookUp = client.call("devices", [user, 0, agent]).catch(log.failureHandler("looking up devices", { user }));
    await abortable(lookUp, options.signal);
  };
  if (agent !== endpoint.address || connection.reason === "retired") return retire();
  await new RetirementGuard(endpoint).run(async () => {
    if (push !== undefined) await endpoint.disablePush();
    await retire();
  }, options.signal);
}
