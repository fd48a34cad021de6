/** A person signs out, or has lost a device. The public function `retireDevice` ends that device at the Registry. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { checkAgent, looksLikeDevice } from "../rules/addresses.js";
import { ConclaveError } from "../rules/errors.js";
import type { AgentAddress } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { partsOf } from "./parts.js";
import { type CancelOptions, checkCancel, checkUser } from "./devices.js";
import { SignOut } from "./sign_out.js";

/**
 * Ends a device of the endpoint's own user for good; by default this one. Safe to repeat. The device keeps its history until
 * `Endpoint.reset` is called there.
 *
 * - This device first sends the posts of all earlier sends, in all its tabs. If one has not left after 10 to 20 seconds, the call
 *   fails with `delivery-pending`, and the device is not retired. A post that has left but is not certified may never be.
 * - If a stored post cannot leave although the device is online, for example because it waits for an absent member, that error is not
 *   `retryable`. Warn the user: later calls ignore that post, even after a restart, and it is then never sent.
 * - It also fails with `delivery-pending`, once, if a send of this tab fails while it waits.
 * - A send during the call either leaves too, or fails with `certification-unavailable`.
 * - A retired device still opens. Its `state.connection.isRetired` is set, and a send fails with `device-retired`.
 * - A group keeps the device as a member. It certifies posts only while more than two thirds of its members remain, so a group of
 *   three ends. A modified client on the retired device can read one that continues.
 * - Retiring another device does not delete its push subscription at the deployment. That device ends it at its next push, but a
 *   modified client can still learn when its conversations get a post.
 * - `serve` may drop the device's messages that it has not handled yet, so wait for the replies first.
 */
export async function retireDevice(
  endpoint: Endpoint,
  agent?: AgentAddress,
  options: CancelOptions = {},
): Promise<void> {
  checkCancel(options);
  if (agent === undefined) agent = endpoint.address;
  checkAgent(agent);
  const { user } = endpoint;
  checkUser(user);
  if (!looksLikeDevice(agent)) throw new ConclaveError("not-found", `${agent} is no device`);
  const { directory } = partsOf(endpoint);
  await abortable(endpoint.opened, options.signal);
  // The deployment serves no call of a retired device, so it could not send its posts or end its pushes afterwards.
  const { push, connection } = endpoint.state;
  const retire = () => directory.retire(user, agent, options.signal);
  if (agent !== endpoint.address || connection.isRetired) return retire();
  await new SignOut(endpoint, directory).run(async () => {
    if (push !== undefined) await endpoint.disablePush();
    await retire();
  }, options.signal);
}
