/**
 * Erases a user's data from an `AgentObject`: their conversations, their device list and their daily reply quota. More
 * data may remain in the store of a *former agent*, one that ran in this object until the app replaced it
 * (`agent_succession_store.ts`).
 *
 * `conclave operate erase-user` retires the user's devices, and then calls `eraseUser` repeatedly until it reports
 * completion. Each call has limited CPU time, so it erases only one batch. Every step is idempotent. The command
 * then deletes the conversations' topics, which `erasure_leftovers.ts` has queued for it.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { hasCode } from "../rules/errors.js";
import type { AgentAddress } from "../rules/types.js";
import { deviceUserCacheKey } from "../rules/users/principal.js";
import { AgentSuccessionStore } from "./agent_succession_store.js";
import type { ErasureLeftovers } from "./erasure_leftovers.js";
import type { ReplyBudget } from "./reply_budget.js";
import type { EraseProgress, EraseRequest } from "./rules/erasure.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { forget } from "../endpoint/forget.js";
import { internalsOf } from "../endpoint/internals.js";

/** The maximum number of conversations deleted per call. */
const BATCH_SIZE = 32;

/** The number of posts after which a call starts on no further conversation. Reading a post verifies it. */
const BATCH_POSTS = 2_000;

interface ErasureDependencies {
  readonly endpoint: Endpoint;
  readonly budget: ReplyBudget;
  readonly leftovers: ErasureLeftovers;
}

export async function eraseUser(
  storage: ObjectStorage,
  agent: ErasureDependencies,
  erasure: EraseRequest,
): Promise<EraseProgress> {
  const forgotten = await deleteConversations(agent, erasure);
  if (!forgotten.isDone) return forgotten;
  // The store of an agent that previously ran in this object is never reopened, so the user can be erased from it only
  // by deleting all of it. Do that only if the user has at least one device, so that a mistyped user id cannot destroy
  // the store.
  const lineage = new AgentSuccessionStore(storage);
  if (erasure.devices.length > 0 && lineage.deletionDueAt < Infinity) {
    lineage.deleteNextBatch();
    return { ...forgotten, isDone: false };
  }
  await blockNewConversations(agent, erasure);
  agent.budget.deleteUsage(erasure.user);
  return forgotten;
}

/** Deletes one batch of conversations with the user's devices. The final call also deletes the user's device list. */
async function deleteConversations(
  agent: ErasureDependencies,
  { user, devices: listed }: EraseRequest,
): Promise<EraseProgress> {
  const { endpoint } = agent;
  const { client } = internalsOf(endpoint);
  const devices = await client.call("markErased", [user, [...listed]]);
  let conversations = 0;
  let posts = 0;
  for (const device of devices) {
    // An incorrect device list must not cause another user's conversation to be deleted.
    const owner = await endpoint.values.get(deviceUserCacheKey(device));
    if (owner !== undefined && owner !== user) continue;
    if (conversations === BATCH_SIZE || posts >= BATCH_POSTS) return { isDone: false, conversations };
    const length = await agent.leftovers.eraseCitedFiles(device);
    posts += length;
    // The topics of any other device are queued once its agent card has shown that it is the user's.
    if (owner !== undefined || length > 0) {
      await agent.leftovers.queueTopics(device);
      await forget(internalsOf(endpoint), device, { bars: true });
    } else await forget(internalsOf(endpoint), device);
    await deleteDeviceData(agent, device);
    if (owner !== undefined) conversations += 1;
  }
  await client.call("forgetUser", [user]);
  return { isDone: true, conversations };
}

/**
 * Blocks the listed devices from starting a conversation, since a first post may still be waiting at the backend, and
 * queues their topics, which also covers conversations that were forgotten earlier. This takes one Registry lookup per
 * device.
 */
async function blockNewConversations(agent: ErasureDependencies, { user, devices }: EraseRequest): Promise<void> {
  const { endpoint } = agent;
  for (const device of devices) {
    const isHers = await internalsOf(endpoint)
      .userRegistry.isDeviceOf(user, device)
      .catch((thrown: unknown) => {
        // The Registry does not return the agent card of a suspended name.
        if (!hasCode(thrown, "unknown-agent")) throw thrown;
        internalsOf(endpoint).log.warn("an erased device has no agent card, so it can still start a conversation", {
          device,
        });
        return false;
      });
    if (!isHers) continue;
    await agent.leftovers.queueTopics(device);
    await forget(internalsOf(endpoint), device, { bars: true });
    await deleteDeviceData(agent, device);
  }
}

/** Deletes the data that the agent keeps about a device outside the conversation with it. */
async function deleteDeviceData({ endpoint, budget }: ErasureDependencies, device: AgentAddress): Promise<void> {
  // Replies are charged to the device itself when the Registry has not identified its user.
  budget.deleteUsage(device);
  await internalsOf(endpoint).client.call("forgetDevice", [device]);
}
