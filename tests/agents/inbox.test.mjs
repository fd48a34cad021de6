// Tests `Endpoint.inbox` when the endpoint that owns the store closes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setUpParties } from "../support/parties.mjs";

const { program } = setUpParties();

test("`close()` ends a waiting `inbox` reader, but a reader on an attached endpoint keeps running", async (t) => {
  const owner = await program(t, "ann");
  const attached = await program(t, "ann");
  const ben = await program(t, "ben");
  const [own, other] = [owner, attached].map((endpoint) => endpoint.inbox({ follow: true }).next());
  // The owning endpoint handles an attached endpoint's calls in order, so both readers are waiting once this call
  // returns.
  await attached.conversations();
  await Promise.all([owner.close(), assert.rejects(own, { code: "closed" })]);
  const { postId } = await ben.send("agent:ann", "hello");
  assert.equal((await other).value.message.postId, postId);
});
