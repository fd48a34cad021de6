/**
 * An agent that has asked for an approval, and was away, must not sign the outcome while a decision lies unread. So it first reads the
 * conversations of the request.
 *
 * `catchUp` comes before an outcome that approves. Any conversation could have a rejection, which overrides every approval, so it fails
 * unless it has read them all. `tryToRead` comes before every other outcome, and gives up after a while.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import { errorFields, type ExtendedEndpoint, hasCode } from "@conclave/client/extension";
import type { StatementReader } from "../statements/statement_reader.js";
import { idsOf } from "./rules/asked.js";
import type { Stored } from "./rules/planner.js";
import { untilRead } from "./until_read.js";

/** How long a withdrawal, a rejection or an expiry waits for unread conversations. */
const READING_LIMIT = { ms: 10_000, late: () => new Error("it was not read in time") };

/** Resolves when every decision that these devices have published is stored. */
export async function catchUp(
  endpoint: ExtendedEndpoint,
  reader: StatementReader,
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

/**
 * Reads a request's conversations as far as that is possible now. If the store is an older copy, they have a post that it lacks, such as
 * the true outcome. The endpoint then ends with `key-used-elsewhere`, and signs no second outcome. Never rejects.
 *
 * Such a post was made before this endpoint was opened, so a stream that lags does not matter, and a conversation that is up to date costs
 * no query.
 */
export async function tryToRead(endpoint: ExtendedEndpoint, { asked, recipients }: Stored): Promise<void> {
  const isOffline = () => endpoint.state.connection.state === "offline";
  await endpoint.clock.withDeadline(READING_LIMIT, undefined, (signal) => {
    const read = (device: AgentAddress) =>
      untilRead(endpoint, device, signal, isOffline).catch((error: unknown) =>
        endpoint.log.info("conversation not read before an outcome", {
          ...idsOf(asked),
          conversation: device,
          ...errorFields(error),
        }),
      );
    return Promise.all(recipients.map(({ device }) => read(device)));
  });
}
