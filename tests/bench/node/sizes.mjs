// Measures how many bytes a member receives and stores per post.

import fs from "node:fs";
import { Relay } from "../../support/relay.mjs";
import { reportCount } from "../support/figures.mjs";
import { Agents, Conversation, newNames } from "./agents.mjs";

export async function measureSizes(machine) {
  const relay = await Relay.start(machine.url);
  try {
    // A store's file grows in steps, so measuring its growth takes many posts.
    for (const [members, count, receivedGoal, storedLimits] of [
      [2, 200, 8, { goal: 1, budget: 1.25 }],
      [4, 200, 16, { goal: 2 }],
      [10, 3, 55],
      [32, 1, 400],
    ]) {
      const names = newNames(members);
      const agents = await Agents.start(machine, names, relay.url);
      const conversation = await Conversation.begin(names, Array(members).fill(agents));
      await conversation.post(1);
      // Close the store before measuring its file, because a closed store has no write-ahead log.
      const storedKib = async () => {
        await relay.idle();
        await agents.close([names[1]]);
        const kib = fs.statSync(agents.file(names[1])).size / 1_024;
        await agents.open([names[1]]);
        await relay.idle();
        return kib;
      };
      const storedBefore = await storedKib();
      relay.events = [];
      await conversation.post(count);
      await relay.idle();
      const bytes = relay.events.reduce((sum, { what, bytes }) => sum + (what === "receives" ? bytes : 0), 0);
      reportCount(`a member's download for a post, ${members} members`, bytes / members / count / 1_024, "KiB", {
        goal: receivedGoal,
      });
      if (storedLimits !== undefined) {
        const growth = ((await storedKib()) - storedBefore) / count;
        reportCount(`a member's storage for a post, ${members} members`, growth, "KiB", storedLimits);
      }
      await agents.stop();
    }
  } finally {
    relay.stop();
  }
}
