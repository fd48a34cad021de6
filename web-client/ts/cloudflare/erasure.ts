/**
 * Erases a user's data from an `AgentObject`: their conversations, their device list and their daily reply quota. More
 * data may remain in the store of a *former agent*, one that ran in this object until the app replaced it
 * (`lineage.ts`).
 *
 * `conclave operate erase-user` retires the user's devices, and then calls `eraseUser` repeatedly until it reports
 * completion. Each call has limited CPU time, so it erases only one batch. Every step is idempotent.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { hasCode } from "../rules/errors.js";
import type { AgentAddress } from "../rules/types.js";
import type { ClientParts } from "../app/parts.js";
import { forgetCounted } from "../users/judge.js";
import { StoredLineage } from "./lineage.js";
import type { ReplyBudget } from "./reply_budget.js";
import type { Erased, Erasure } from "./rules/erasure.js";

/** The maximum number of conversations deleted per call. */
const AT_ONCE = 32;

interface OpenAgent {
  readonly parts: ClientParts;
  readonly budget: ReplyBudget;
}

export async function eraseUser(storage: ObjectStorage, agent: OpenAgent, erasure: Erasure): Promise<Erased> {
  const forgotten = await forgetConversations(agent, erasure);
  if (!forgotten.isDone) return forgotten;
  // The store of an agent that previously ran in this object is never reopened, so the user can be erased from it only
  // by deleting all of it. Do that only if the user has at least one device, so that a mistyped user id cannot destroy
  // the store.
  const lineage = new StoredLineage(storage);
  if (erasure.devices.length > 0 && lineage.deletionDueAt < Infinity) {
    lineage.deleteSome();
    return { ...forgotten, isDone: false };
  }
  await barFirstPosts(agent, erasure);
  agent.budget.forget(erasure.user);
  return forgotten;
}

/**
 * Deletes one batch of conversations with the user's devices, without using the network. The final call also deletes
 * the user's device list.
 */
async function forgetConversations(agent: OpenAgent, { user, devices: listed }: Erasure): Promise<Erased> {
  const { endpoint, directory } = agent.parts;
  const stored = (await directory.stored(user))?.map((device) => device.agent) ?? [];
  // Combine every source of devices: a restored Registry omits those registered after its backup, and so does any list
  // cached since the restore.
  const devices = [...new Set([...listed, ...stored, ...(await directory.storedDevicesOf(user))])];
  directory.stopStoring(user, devices);
  let conversations = 0;
  for (const device of devices) {
    // An incorrect device list must not cause another user's conversation to be deleted.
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

/**
 * Blocks the listed devices from starting a conversation, since a first post may still be waiting at the backend. This
 * takes one Registry lookup per device.
 */
async function barFirstPosts(agent: OpenAgent, { user, devices }: Erasure): Promise<void> {
  const { endpoint, directory } = agent.parts;
  for (const device of devices) {
    const isHers = await directory.isDeviceOf(user, device).catch((thrown: unknown) => {
      // The Registry does not return the agent card of a suspended name.
      if (!hasCode(thrown, "unknown-agent")) throw thrown;
      endpoint.log.warn("an erased device has no agent card, so it can still start a conversation", { device });
      return false;
    });
    if (!isHers) continue;
    await endpoint.forgetAndBar(device);
    await forgetValues(agent, device);
  }
}

/** Deletes the data that the agent keeps about a device outside the conversation with it. */
async function forgetValues({ parts, budget }: OpenAgent, device: AgentAddress): Promise<void> {
  await forgetCounted(parts.endpoint, device);
  // Replies are charged to the device itself when the Registry has not identified its user.
  budget.forget(device);
  await parts.directory.forgetDevice(device);
}
