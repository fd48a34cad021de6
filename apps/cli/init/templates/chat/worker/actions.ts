// Everything that the assistant can do with a user's approval. To add an action, add an entry to this table.

import { z } from "zod";
import { type ApprovableAction, defineAction } from "./action.ts";

export const ACTIONS: Record<string, ApprovableAction> = {
  order: defineAction({
    purpose: "Orders an item for the user.",
    terms: z.object({ item: z.string().trim().min(1).max(100).describe("What to order") }),
    describe: ({ item }) => `Order ${item}`,
    async run(_terms, { key }) {
      // A stand-in for the call to your shop's API.
      console.log(`Placed the order ${key}`);
    },
  }),
};
