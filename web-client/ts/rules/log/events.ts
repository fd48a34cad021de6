/** Decides which line each event of an endpoint writes to the log, and at which level. Each field is picked by name: a post's event has its content. */
import type { EndpointEvent } from "../events.js";
import type { AgentAddress } from "../types.js";
import type { Log } from "./log.js";

/** `own` is the endpoint's agent. */
export function logEvent(log: Log, own: AgentAddress, event: EndpointEvent): void {
  switch (event.kind) {
    case "post":
      // Each message has its own rate limit, so other agents' posts cannot crowd out the lines about ours.
      return log.debug(`${event.author === own ? "own" : "incoming"} post ${event.stage}`, {
        conversation: event.address,
        post: event.postId,
        author: event.author === own ? undefined : event.author,
        signatures: `${event.signedBy.length}/${event.signaturesNeeded}`,
        votes: `${event.storedBy.length}/${event.votesNeeded}`,
      });
    case "connection":
      return log.write(event.isRetired ? "warn" : "info", event.state, { reason: event.detail });
    case "role":
      return log.debug("role changed", { role: event.role });
    case "limit":
      return log.info(event.retryAt === null ? "rate limit lifted" : "rate limit reached", {
        category: event.category,
      });
    case "stall":
      return log.info(event.waits ? "conversation stalled" : "conversation resumed", {
        conversation: event.address,
        for: event.waits?.for,
        missing: event.waits?.missing.join(),
      });
    case "recovery":
      return log.debug(event.waits ? "conversation recovering" : "conversation recovered", {
        conversation: event.address,
        phase: event.waits?.phase,
        missing: event.waits?.missing.join(),
      });
    case "conversation":
      return log.debug(`conversation ${event.state}`, { conversation: event.address, reason: event.detail });
    case "invitation":
      if (event.isWaiting) log.info("invitation waits", { conversation: event.address, from: event.from });
      return;
    case "quota":
      if (event.usedUpBy !== null) log.warn("quota used up", { conversation: event.address, by: event.usedUpBy });
      return;
    case "member-full":
      if (event.isFull) log.warn("member has no room", { conversation: event.address, member: event.member });
      return;
    case "key-change":
      return log.warn("name has a second key", { agent: event.address });
    case "push":
      return log.write(event.state === "failed" ? "warn" : "debug", `push ${event.state}`, {
        code: event.code,
        reason: event.detail,
      });
    case "storage":
      if (event.pressure !== "none") log.warn("storage is running out", { usage: event.usage, quota: event.quota });
      return;
    // The store's owner logs a refusal among the ignored messages. The others only tell a reader to read the store again.
    case "refusal":
    case "value":
    case "acknowledgment":
    case "contacts":
    case "missed":
      return;
    default:
      return event satisfies never;
  }
}
