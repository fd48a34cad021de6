/**
 * A user cannot be erased while an approval still waits for her, or will reply to her. Call `withdrawAllOf` until it finds nothing, and
 * then `releaseUser`. Her devices must be retired before. Every step is safe to repeat.
 */
import { ConclaveError, type UserAddress } from "@conclave/client";
import { scan } from "../tables/table.js";
import { type AskingParts, withdrawAs } from "./owned_requests.js";
import { type Asked, causerOf, idsOf, INDEX } from "./rules/asked.js";

/** How many requests one call ends. */
const AT_ONCE = 32;

/** How long a call waits until `onApproval` or the HTTP API has the results of her requests, and how often it looks. */
const HAND_OVER_MS = { most: 20_000, poll: 100 };

/** A team's request goes on without her, unless she has caused it. */
function isOf(user: UserAddress, { request, causedBy }: Asked): boolean {
  const { to } = request.statement.payload;
  return causerOf(to, causedBy) === user || to.every((addressee) => addressee === user);
}

/** Withdraws some of her open requests, and returns how many. */
export async function withdrawAllOf(parts: AskingParts, user: UserAddress): Promise<number> {
  const { endpoint, sentRequests } = parts;
  const open = new Map<string, Asked>();
  for (const index of [INDEX.openFor(user), INDEX.causedBy(user)])
    for await (const { target } of scan(endpoint, index)) {
      if (open.size === AT_ONCE) break;
      const asked = await sentRequests.get(target);
      if (isOf(user, asked)) open.set(target, asked);
    }
  await Promise.all([...open].map(([key, { owner = "app" }]) => withdrawAs(parts, owner, key, {})));
  return open.size;
}

/**
 * Ends all work of the approvals for her, so that her conversations can go.
 *
 * @throws `delivery-pending` if the result of one of her requests is not handled in time, by `onApproval` or the HTTP API.
 */
export async function releaseUser(parts: AskingParts, user: UserAddress): Promise<void> {
  const { sentRequests, asker, outbox } = parts;
  await untilHandedOver(parts, user);
  // No team's request may wait for a conversation that is gone.
  for await (const recipient of sentRequests.allRecipients())
    if (recipient.addressee === user) await asker.dropRecipient(recipient);
  await outbox.clear(user);
  await outbox.takeOverPayments(user);
}

/** The app's handler may reply to her, and the approval's stored records name her until it has finished. */
async function untilHandedOver(parts: AskingParts, user: UserAddress): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += HAND_OVER_MS.poll) {
    const waiting = await someResultOf(parts, user);
    if (waiting === undefined) return;
    const message = `\`onApproval\` has not finished with "${idsOf(waiting).key}": erase again when it has`;
    if (waitedMs >= HAND_OVER_MS.most) throw new ConclaveError("delivery-pending", message, { retryable: true });
    await parts.endpoint.clock.sleepOrThrow(HAND_OVER_MS.poll, undefined);
  }
}

async function someResultOf({ endpoint, sentRequests }: AskingParts, user: UserAddress): Promise<Asked | undefined> {
  for await (const { target } of scan(endpoint, INDEX.handOver)) {
    const asked = await sentRequests.get(target);
    if (asked.handOver !== undefined && isOf(user, asked)) return asked;
  }
  return undefined;
}
