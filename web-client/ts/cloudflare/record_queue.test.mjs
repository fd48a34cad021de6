// Tests when records are scheduled, with a fake handover. tests/agents/object_records.test.mjs runs them in workerd.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { test } from "node:test";
import { advance, objectStorage, openAgent } from "../../../tests/support/job_harness.mjs";
import { Broadcast } from "../rules/util/broadcast.ts";
import { DAY_MS } from "../rules/util/time.ts";

// The real handover needs the wasm module.
const HANDOVER = `export async function handOverRecord({ endpoint, address }, before, attempts, held, handle) {
  const total = endpoint.posts[address];
  await handle({ address, posts: [] }, {});
  return { total, progress: { ...before, posts: total } };
}`;
registerHooks({
  resolve: (specifier, context, next) =>
    next(
      specifier === "./record_attempt.js" ? `data:text/javascript,${encodeURIComponent(HANDOVER)}` : specifier,
      context,
    ),
});
const { RecordQueue } = await import("./record_queue.ts");

/** Opens an agent whose conversations have the numbers of posts in `posts`. */
async function open(t, onRecord) {
  t.mock.timers.enable({ apis: ["Date", "setTimeout"], now: 1e12 });
  const events = new Broadcast({ kind: "missed" });
  const endpoint = {
    [Symbol.for("conclave.internals")]: () => ({}),
    posts: {},
    events: () => events.subscribe([]),
    conversations: async () => Object.entries(endpoint.posts).map(([address, posts]) => ({ address, posts })),
  };
  const calls = [];
  const queue = new RecordQueue(objectStorage(), ({ address }) => (calls.push(address), onRecord?.()));
  const agent = openAgent([queue], endpoint);
  const watching = queue.watch(agent.context);
  const post = (address) => {
    endpoint.posts[address] = (endpoint.posts[address] ?? 0) + 1;
    events.publish({ kind: "post", stage: "certified", address });
  };
  const close = () => (void agent.close(), events.end(), watching);
  await advance(t, 0);
  return { ...agent, queue, endpoint, events, calls, post, close };
}

test("a post whose event was lost gets its record after a `missed` event, or after a day", async (t) => {
  const { queue, endpoint, events, calls, close } = await open(t);
  endpoint.posts["agent:ann"] = 1;
  events.publish({ kind: "missed" });
  await advance(t, 1_000);
  endpoint.posts["agent:ben"] = 1;
  events.publish({ kind: "connection" });
  await advance(t, DAY_MS);
  assert.deepEqual(calls, ["agent:ann"]);
  events.publish({ kind: "connection" });
  await advance(t, 1_000);
  await close();
  assert.deepEqual([calls, queue.mayBeBehind], [["agent:ann", "agent:ben"], false]);
});

test("a post is scheduled while a reconciliation waits for a slow call, and a close leaves that due", async (t) => {
  const { queue, events, post, close } = await open(t, () => new Promise(() => {}));
  post("agent:ann");
  await advance(t, 1_000);
  events.publish({ kind: "missed" });
  post("agent:ben");
  await advance(t, 0);
  assert.equal(queue.dueAt, Date.now() + 1_000);
  await close();
  queue.clear();
  assert.equal(queue.mayBeBehind, true);
});

test("a post that is certified during its conversation's call gets another record", async (t) => {
  const gate = Promise.withResolvers();
  const { calls, post } = await open(t, () => gate.promise);
  post("agent:ann");
  await advance(t, 1_000);
  post("agent:ann");
  await advance(t, 0);
  gate.resolve();
  await advance(t, 60_000);
  await advance(t, 60_000);
  assert.deepEqual(calls, ["agent:ann", "agent:ann"]);
});

test("a reconciliation that fails closes the agent, so that it is retried", async (t) => {
  const { endpoint, events, errors, context } = await open(t);
  endpoint.conversations = () => Promise.reject(new Error("planted"));
  events.publish({ kind: "missed" });
  await advance(t, 0);
  assert.deepEqual([errors, context.closing.aborted], [["planted"], true]);
});
