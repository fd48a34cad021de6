/** Announces new messages as MCP Events. An event has no content: it wakes the model, which then calls `receive`. */
import { EventsError, EventsExtension } from "@modelcontextprotocol/server/ext/events";
import * as z from "zod";
import type { Session } from "./session.js";

/** How often a subscription looks into the inbox, which is in memory. */
const CHECK_MS = 1_000;

export function messageEvents(session: Session): EventsExtension {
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
      for await (const { id, sequence, standing, message } of (await session.endpoint()).inbox({ from })) {
        if (events.length === maxEvents) return { events, cursor: String(from), hasMore: true };
        from = sequence + 1;
        if (cursor === null || standing === "blocked") continue;
        events.push({
          eventId: id,
          data: { id, address: message.address, sender: message.sender, known: standing === "known" },
        });
      }
      return { events, cursor: String(from) };
    },
  });
  return extension;
}
