// `Endpoint.inbox` while the store's owner ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setUpParties } from "../support/parties.mjs";

const { program } = setUpParties();

test("readers that follow the inbox let their owner close, and an attached one continues at the next owner", async (t) => {
  const owner = await program(t, "ann");
  const attached = await program(t, "ann");
  const ben = await program(t, "ben");
  const [own, other] = [owner, attached].map((endpoint) => endpoint.inbox({ follow: true }).next());
  // The owner takes a tab's calls in order, so both readers wait there after this.
  await attached.conversations();
  await Promise.all([owner.close(), assert.rejects(own, { code: "closed" })]);
  const { postId } = await ben.send("agent:ann", "hello");
  assert.equal((await other).value.message.postId, postId);
});
