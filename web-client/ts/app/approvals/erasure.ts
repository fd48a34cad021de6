/**
 * Erases a user from an asker that has a receipt store (decision 0082). Call `withdrawAllOf` until it finds nothing, and then `forgetUser`
 * until it is done. Her devices must be retired before. Every step is safe to repeat.
 */
import { type Asked, causerOf, idsOf, INDEX } from "../../rules/approvals/asked.js";
import { ConclaveError } from "../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import { scan } from "../tables/table.js";
import { forgetCounted } from "../users/judge.js";
import { type AskingParts, withdrawAs } from "./owned_requests.js";

/** How many requests or conversations one call ends. */
const AT_ONCE = 32;

/** How long a call waits until the results of her requests are handed over, and how often it looks. */
const HAND_OVER_MS = { most: 20_000, poll: 100 };

/** A team's request goes on without her, unless she has caused it. */
function isOf(user: UserAddress, { request, causedBy }: Asked): boolean {
  const { to } = request.statement.payload;
  return causerOf(to, causedBy) === user || to.every((addressee) => addressee === user);
}

/** Withdraws some of her open requests, and returns how many. */
export async function withdrawAllOf(parts: AskingParts, user: UserAddress): Promise<number> {
  const open = new Map<string, Asked>();
  for (const index of [INDEX.openFor(user), INDEX.causedBy(user)])
    for await (const { target } of scan(parts.endpoint, index)) {
      if (open.size === AT_ONCE) break;
      const asked = await parts.sentRequests.get(target);
      if (isOf(user, asked)) open.set(target, asked);
    }
  await Promise.all([...open].map(([key, { owner = "app" }]) => withdrawAs(parts, owner, key, {})));
  return open.size;
}

/**
 * Forgets some of her conversations. The last call deletes the values that name her.
 *
 * @param listed Her devices, as the Registry lists them.
 * @throws `delivery-pending` if the result of one of her requests is not handed over in time.
 */
export async function forgetUser(
  parts: AskingParts,
  user: UserAddress,
  listed: readonly AgentAddress[],
): Promise<{ conversations: number; isDone: boolean }> {
  const { endpoint, directory, outbox, sentRequests, asker } = parts;
  await untilHandedOver(parts, user);
  // No team's request may wait for a conversation that is gone.
  for await (const recipient of sentRequests.allRecipients())
    if (recipient.addressee === user) await asker.dropRecipient(recipient);
  await outbox.clear(user);
  await outbox.takeOverPayments(user);
  const stored = (await directory.stored(user))?.map(({ agent }) => agent) ?? [];
  // A restored Registry lacks the devices that are younger than its backup, and so does a list that was stored since.
  const devices = [...new Set([...listed, ...stored, ...(await directory.storedDevicesOf(user))])];
  directory.stopStoring(user, devices);
  let conversations = 0;
  for (const device of devices) {
    // A wrong list must not cost another user his conversation.
    const owner = await directory.storedUserOf(device);
    if (owner !== undefined && owner !== user) continue;
    if (conversations === AT_ONCE) return { conversations, isDone: false };
    await outbox.clear(device);
    await endpoint.forget(device);
    await forgetCounted(endpoint, device);
    await directory.forgetDevice(device);
    if (owner !== undefined) conversations += 1;
  }
  // Until her conversations were gone, a reply could still wait for her devices.
  await outbox.clear(user);
  await directory.forgetUser(user);
  return { conversations, isDone: true };
}

/** The app's handler may reply to her, and the approval's values name her until it has finished. */
async function untilHandedOver(parts: AskingParts, user: UserAddress): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += HAND_OVER_MS.poll) {
    const waiting = await someResultOf(parts, user);
    if (waiting === undefined) return;
    const message = `\`onApproval\` has not finished with "${idsOf(waiting).key}": erase again when it has`;
    if (waitedMs >= HAND_OVER_MS.most) throw new ConclaveError("delivery-pending", message, { retryable: true });
    await parts.endpoint.clock.sleepOrThrow(HAND_OVER_MS.poll, undefined);
  }
}

async function someResultOf(parts: AskingParts, user: UserAddress): Promise<Asked | undefined> {
  for await (const { target } of scan(parts.endpoint, INDEX.handOver)) {
    const asked = await parts.sentRequests.get(target);
    if (asked.handOver !== undefined && isOf(user, asked)) return asked;
  }
  return undefined;
}
