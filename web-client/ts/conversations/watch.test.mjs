// Tests which messages the store owner sends to a tab about one view.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ConclaveError } from "../rules/errors.ts";
import { Watch } from "./watch.ts";

const QUERY = { kind: "conversation", serial: 1, window: undefined, move: "stay" };

/** Returns a watch after its first message. `reads` mocks the function that reads the state. */
async function started(t) {
  const state = { posts: [{ key: "a" }], unread: 0 };
  const read = t.mock.fn(async () => structuredClone(state));
  const sent = [];
  const watch = new Watch(QUERY, read, (change) => sent.push(change));
  await watch.refresh();
  return { watch, state, sent, first: sent.pop(), reads: read.mock };
}

test("a watch sends the whole state first, and then only what has changed", async (t) => {
  const { watch, state, sent, first } = await started(t);
  assert.deepEqual(first, { serial: 1, patch: { posts: { value: [{ key: "a" }] }, unread: { value: 0 } } });
  state.posts.push({ key: "b" });
  await watch.refresh();
  assert.deepEqual(sent, [
    { serial: 1, patch: { posts: { pieces: [{ from: 0, count: 1 }, { item: { key: "b" } }] } } },
  ]);
});

test("an unchanged state is sent only in answer to a query", async (t) => {
  const { watch, sent } = await started(t);
  await watch.refresh();
  await watch.update({ ...QUERY, serial: 2 });
  assert.deepEqual(sent, [{ serial: 2, patch: {} }]);
});

test("simultaneous events cause one read", async (t) => {
  const { watch, reads } = await started(t);
  reads.resetCalls();
  await Promise.all([watch.refresh(), watch.refresh(), watch.refresh()]);
  assert.equal(reads.callCount(), 1);
});

test("a move is made once, even if its query is repeated", async (t) => {
  const { watch, state, reads } = await started(t);
  state.window = { start: 5 };
  const older = { ...QUERY, serial: 2, move: "older" };
  await watch.update(older);
  await watch.update(older);
  assert.deepEqual(
    reads.calls.slice(1).map(({ arguments: [query] }) => query),
    [older, { ...older, window: state.window, move: "stay" }],
  );
});

test("a query that arrives during a read is answered by the next read", async (t) => {
  const { watch, state, sent, reads } = await started(t);
  const older = { ...QUERY, serial: 2, move: "older" };
  reads.mockImplementationOnce(async () => {
    void watch.update(older);
    return { ...state, window: { start: 5 } };
  });
  await watch.refresh();
  await watch.whenIdle();
  assert.deepEqual([sent.map(({ serial }) => serial), reads.calls.at(-1).arguments[0]], [[1, 2], older]);
});

test("a failure is sent to the tab, and the next read clears it even if the state is unchanged", async (t) => {
  const { watch, sent, reads } = await started(t);
  reads.mockImplementationOnce(() => Promise.reject(new ConclaveError("corrupt", "a row is damaged")));
  await watch.refresh();
  await watch.refresh();
  assert.deepEqual([sent[0].failure.code, sent.slice(1)], ["corrupt", [{ serial: 1, patch: {} }]]);
});

test("a partial state is sent only before the first whole one, and answers no query", async () => {
  const serials = [];
  const read = async (_, onPartial) => {
    onPartial({ conversations: ["a"] });
    return { conversations: ["a", "b"] };
  };
  const watch = new Watch({ kind: "known", serial: 1 }, read, ({ serial }) => serials.push(serial));
  await watch.refresh();
  await watch.refresh();
  assert.deepEqual(serials, [0, 1]);
});

test("a watch that is closed during a read sends nothing, and reads no more", async (t) => {
  const { watch, state, sent, reads } = await started(t);
  reads.resetCalls();
  reads.mockImplementationOnce(async () => {
    watch.close();
    return { ...state, unread: 1 };
  });
  await watch.refresh();
  await watch.refresh();
  assert.deepEqual([sent, reads.callCount()], [[], 1]);
});
