import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHub } from "./event_hub.ts";

test("a post event without content is completed only from an uncertified post with the same hash", () => {
  const hub = new EventHub({}, "a store");
  const forwarded = [];
  hub.watchers.add((events) => forwarded.push(...events.filter(({ kind }) => kind === "post")));
  const post = (hash, stage) => ({ kind: "post", address: "agent:ann", author: "agent:ann", postId: "1", hash, stage });

  assert.equal(hub.onEvent(post("announced", "sent")), false);
  assert.equal(hub.onEvent({ ...post("announced", "sent"), content: '"open?"' }), true);
  assert.equal(hub.onEvent(post("replaced", "proposed")), false);
  assert.equal(hub.onEvent({ ...post("replaced", "proposed"), content: '"approve?"' }), true);
  assert.equal(hub.onEvent(post("replaced", "certified")), true);
  assert.equal(hub.onEvent(post("replaced", "certified")), false);

  assert.deepEqual(forwarded, [
    { ...post("announced", "sent"), content: '"open?"' },
    { ...post("replaced", "proposed"), content: '"approve?"' },
    { ...post("replaced", "certified"), content: '"approve?"' },
  ]);
});
