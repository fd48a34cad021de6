/**
 * Maps endpoint events to log lines. Each logged field is picked explicitly, because post events contain the post's
 * content, which must never reach a log.
 */
import type { EndpointEvent } from "../events.js";
import type { AgentAddress } from "../types.js";
import type { LogFields } from "./line.js";
import { type Log, ROUTINE_CODES } from "./log.js";
import type { Level } from "./logger.js";

type EventLine = readonly [level: Level, message: string, fields: LogFields];

/**
 * Logs an event, unless it would produce the same line as `previous`, the last event about the same subject. A post
 * therefore logs one line per stage rather than one per signature. `own` is the endpoint's own address.
 */
export function logEvent(log: Log, own: AgentAddress, event: EndpointEvent, previous: EndpointEvent | undefined): void {
  const entry = toLogLine(event, own);
  if (entry === undefined || !log.isEnabled(entry[0])) return;
  if (JSON.stringify(entry) !== JSON.stringify(previous && toLogLine(previous, own))) log.write(...entry);
}

function toLogLine(event: EndpointEvent, own: AgentAddress): EventLine | undefined {
  const conversation = "address" in event ? event.address : undefined;
  switch (event.kind) {
    case "post":
      // Each log message has its own rate limit, so own and incoming posts use different messages. Otherwise other
      // agents' posts could crowd out the lines about this agent's.
      return event.author === own
        ? ["debug", `own post ${event.stage}`, { conversation, post: event.postId }]
        : ["debug", `incoming post ${event.stage}`, { conversation, post: event.postId, from: event.author }];
    case "preview":
      return ["debug", event.posts.length > 0 ? "preview shown" : "preview ended", { conversation }];
    case "connection":
      return ["info", event.state, { reason: event.detail }];
    case "role":
      return ["debug", "role changed", { role: event.role }];
    case "limit":
      return ["info", `rate limit ${event.retryAt === null ? "lifted" : "reached"}`, { category: event.category }];
    case "stall": {
      const { waitingFor } = event;
      if (waitingFor === null) return ["info", "conversation resumed", { conversation }];
      return [
        "info",
        "conversation stalled",
        { conversation, for: waitingFor.for, missing: waitingFor.missing.join() },
      ];
    }
    case "recovery": {
      const { waitingFor } = event;
      if (waitingFor === null) return undefined;
      return [
        "debug",
        "conversation recovering",
        { conversation, phase: waitingFor.phase, missing: waitingFor.missing.join() },
      ];
    }
    case "conversation":
      return ["debug", `conversation ${event.state}`, { conversation, reason: event.detail }];
    case "invitation":
      return event.isWaiting ? ["info", "invitation pending", { conversation, from: event.from }] : undefined;
    case "quota":
      return event.usedUpBy === null ? undefined : ["warn", "quota used up", { conversation, by: event.usedUpBy }];
    case "member-full":
      return event.isFull ? ["warn", "member out of quota", { conversation, member: event.member }] : undefined;
    case "key-change":
      return ["warn", "name has a second key", { agent: event.address }];
    case "push":
      if (event.state !== "failed") return ["debug", `push ${event.state}`, {}];
      return [
        event.code !== null && ROUTINE_CODES.includes(event.code) ? "info" : "warn",
        "push failed",
        { code: event.code, reason: event.detail },
      ];
    case "storage":
      return event.pressure === "none" ? undefined : ["warn", "storage is running out", { pressure: event.pressure }];
    // The tab that runs the engine already logs a `rejection` as an ignored message. The other
    // events here only tell subscribers to re-read the store.
    case "rejection":
    case "value":
    case "acknowledgment":
    case "contacts":
    case "missed":
      return undefined;
  }
}
