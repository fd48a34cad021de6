/**
 * Publishes new messages as MCP Events. An event carries no message content: it only wakes the model, which then calls
 * `receive`.
 */
import { EventsError, EventsExtension } from "@modelcontextprotocol/server/ext/events";
import * as z from "zod";
import type { Allowlist } from "../allowlist.js";
import type { McpSession } from "./session.js";

/** How often a subscription polls the inbox. Polling is cheap because the inbox is in memory. */
const CHECK_MS = 1_000;

export function createMessageEventsExtension(session: McpSession, allowlist: Allowlist): EventsExtension {
  const extension = new EventsExtension({ defaultNextPollMs: CHECK_MS, checkIntervalMs: CHECK_MS });
  extension.registerEvent("message.received", {
    description: "Another agent's message has been certified. Call `receive` to read it.",
    payloadSchema: z.object({ id: z.string(), address: z.string(), sender: z.string(), known: z.boolean() }),
    // The cursor is a position in the store, so it stays valid when this server restarts.
    async check({ maxEvents }, _, cursor) {
      if (cursor !== null && !/^\d{1,15}$/.test(cursor))
        throw new EventsError("invalidParams", "this server did not issue the cursor");
      let from = Number(cursor);
      const events = [];
      const endpoint = await session.endpoint();
      for await (const delivery of allowlist.filteredInbox(endpoint, { from })) {
        const { id, sequence, contactStatus, message } = delivery;
        if (events.length === maxEvents) return { events, cursor: String(from), hasMore: true };
        from = sequence + 1;
        if (cursor === null || contactStatus === "blocked") continue;
        // Skip messages from retired or suspended senders. A stranger is checked later, by `receive`, so that its
        // Registry lookup does not delay any event. So is a sender whose state could not be confirmed.
        const check = contactStatus === "known" ? await delivery.checkAuthor() : undefined;
        if (check !== undefined && check.device !== "ok" && !check.isUnconfirmed) continue;
        events.push({
          eventId: id,
          data: { id, address: message.address, sender: message.sender, known: contactStatus === "known" },
        });
      }
      return { events, cursor: String(from) };
    },
  });
  return extension;
}
