/**
 * A barrier that makes an asker read the conversations of a request before it declares the request approved. Any of them could have
 * a rejection, which overrides every approval. So it fails unless it has read them all.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import { errorFields } from "../../rules/log/line.js";
import type { AgentAddress } from "../../rules/types.js";
import { backoffMs } from "../../rules/util/time.js";
import type { PostReader } from "./post_reader.js";

/** The exponential backoff between two looks at a conversation that is behind. */
const POLL_MS = { first: 5, longest: 250 };

const OBSTACLES = {
  blocked: "it is blocked",
  "over-quota": "its quota is used up",
  "notices-full": "it has too many uncertified posts",
};

/** Resolves when every decision that these devices have published is stored. */
export async function catchUp(
  endpoint: Endpoint,
  reader: PostReader,
  devices: readonly AgentAddress[],
  signal: AbortSignal,
): Promise<void> {
  const read = async (device: AgentAddress): Promise<boolean> => {
    await untilRead(endpoint, device, signal).catch((cause: unknown) => {
      if (hasCode(cause, "closed")) throw cause;
      const message = `${device} cannot be read: ${errorFields(cause)["reason"]}`;
      throw new ConclaveError("certification-unavailable", message, { cause, retryable: true });
    });
    // At once, because a Durable Object may unload this conversation while it waits for another.
    return reader.takeUncertified((address) => address === device);
  };
  // A stream keeps the order only within one conversation. So an approval that has arrived says nothing about the others.
  if (devices.length > 1) {
    // First, so that an unreadable conversation is named, and costs no query.
    await Promise.all(devices.map(read));
    await endpoint.refreshHeads(devices, signal);
  }
  const isStored = (await Promise.all(devices.map(read))).every(Boolean) && (await reader.takeCertified(devices));
  if (!isStored) throw new Error("a decision cannot be checked or stored");
}

async function untilRead(endpoint: Endpoint, device: AgentAddress, signal: AbortSignal): Promise<void> {
  for (let polls = 1; ; polls++) {
    const state = await endpoint.readState(device, signal);
    if (state === "complete") return;
    if (state !== "behind") throw new Error(OBSTACLES[state]);
    await endpoint.clock.sleepOrThrow(backoffMs(POLL_MS, polls), signal);
  }
}
