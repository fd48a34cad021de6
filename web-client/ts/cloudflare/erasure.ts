/**
 * A user can demand that her data is deleted, and an `AgentObject` has some: her conversations, her list of devices and her daily quota for
 * replies. More can be in the store of a *former agent*, which ran in this object until the app replaced it (`lineage.ts`).
 *
 * `conclave operate erase-user` retires her devices, and then calls `eraseUser` until it is done. A call has limited CPU time, so it erases
 * only a part. Every step is safe to repeat.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { hasCode } from "../rules/errors.js";
import type { AgentAddress } from "../rules/types.js";
import type { ClientParts } from "../app/parts.js";
import { forgetCounted } from "../users/judge.js";
import { StoredLineage } from "./lineage.js";
import type { ReplyBudget } from "./reply_budget.js";
import type { Erased, Erasure } from "./rules/erasure.js";

/** How many conversations one call forgets. */
const AT_ONCE = 32;

interface OpenAgent {
  readonly parts: ClientParts;
  readonly budget: ReplyBudget;
}

export async function eraseUser(storage: ObjectStorage, agent: OpenAgent, erasure: Erasure): Promise<Erased> {
  const forgotten = await forgetConversations(agent, erasure);
  if (!forgotten.isDone) return forgotten;
  // A former agent's store never opens again, so it can only go as a whole. A mistyped id, which has no devices, must not cost it.
  const lineage = new StoredLineage(storage);
  if (erasure.devices.length > 0 && lineage.deletionDueAt < Infinity) {
    lineage.deleteSome();
    return { ...forgotten, isDone: false };
  }
  await barFirstPosts(agent, erasure);
  agent.budget.forget(erasure.user);
  return forgotten;
}

/** Needs no network. The last call also deletes her list of devices. */
async function forgetConversations(agent: OpenAgent, { user, devices: listed }: Erasure): Promise<Erased> {
  const { endpoint, directory } = agent.parts;
  const stored = (await directory.stored(user))?.map((device) => device.agent) ?? [];
  // A restored Registry lacks the devices that are younger than its backup, and so does a list that was stored since.
  const devices = [...new Set([...listed, ...stored, ...(await directory.storedDevicesOf(user))])];
  directory.stopStoring(user, devices);
  let conversations = 0;
  for (const device of devices) {
    // A wrong list must not cost another user his conversation.
    const owner = await directory.storedUserOf(device);
    if (owner !== undefined && owner !== user) continue;
    if (conversations === AT_ONCE) return { isDone: false, conversations };
    await endpoint.forget(device);
    await forgetValues(agent, device);
    if (owner !== undefined) conversations += 1;
  }
  await directory.forgetUser(user);
  return { isDone: true, conversations };
}

/** A device's first post may still wait at the backend. To bar it takes one lookup for each listed device. */
async function barFirstPosts(agent: OpenAgent, { user, devices }: Erasure): Promise<void> {
  const { endpoint, directory } = agent.parts;
  for (const device of devices) {
    const isHers = await directory.isDeviceOf(user, device).catch((thrown: unknown) => {
      // The Registry gives out no card of a suspended name.
      if (!hasCode(thrown, "unknown-agent")) throw thrown;
      endpoint.log.warn("an erased device has no card, so a first post of it can still arrive", { device });
      return false;
    });
    if (!isHers) continue;
    await endpoint.forgetAndBar(device);
    await forgetValues(agent, device);
  }
}

/** Deletes what the agent has noted about a device outside their conversation. */
async function forgetValues({ parts, budget }: OpenAgent, device: AgentAddress): Promise<void> {
  await forgetCounted(parts.endpoint, device);
  // A reply is charged to the device itself if the Registry has not named its user.
  budget.forget(device);
  await parts.directory.forgetDevice(device);
}
