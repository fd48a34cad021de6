// Tests how a tab builds the conversation list from the sections that the store owner serves.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { countSteps } from "../../../tests/support/steps.mjs";
import { attachInternals } from "../endpoint/internals.ts";
import { createPatch } from "../rules/util/patch.ts";

const { createLiveList } = await import("./list.ts");

const summaries = (length) => Array.from({ length }, (_, at) => ({ address: `agent:${at}`, isFromStranger: false }));

/** Returns a subscribed list, and a function that sends it the first message of a watch of its known section. */
function subscribed(last) {
  const watchers = {};
  const watchView = (getQuery, onChange) => {
    watchers[getQuery().kind] = onChange;
    return () => undefined;
  };
  const endpoint = { state: { connection: {} }, closed: new Promise(() => undefined), events: () => [] };
  attachInternals(endpoint, { client: { watchView } });
  const list = createLiveList(endpoint, 100, last);
  list.subscribe(() => undefined);
  const serve = async (conversations, serial = 1) => {
    watchers.known({ serial, patch: createPatch({}, { conversations }) });
    await settle();
    return list.get();
  };
  return serve;
}

test("the excerpt of a long post takes the same text processing as that of a short one", async () => {
  async function stepsOfExcerpt(length) {
    const content = [{ type: "text", text: `\u05d0\u05d1\u200f${"1 ".repeat(length / 2)}` }];
    return countSteps(
      () => subscribed()([{ address: "agent:ben", last: { content } }]),
      /content\/(?:bidi|direction_controls|spoofed_text|hidden_text|strip_invisible_characters)/,
    );
  }
  const long = await stepsOfExcerpt(30_000);
  assert.deepEqual([long, long > 0], [await stepsOfExcerpt(300), true]);
});

test("a list that is still loading shows the first batch, without waiting for the strangers' section", async () => {
  const { isLoading, conversations } = await subscribed()(summaries(25), 0);
  assert.deepEqual([isLoading, conversations.length], [false, 25]);
});

test("a list does not shrink to the first batch when its limit is raised", async () => {
  const last = await subscribed()(summaries(50));
  assert.equal((await subscribed(last)(summaries(25), 0)).conversations.length, 50);
});

test("a list does not shrink to the first batch when the store owner changes", async () => {
  const serve = subscribed();
  await serve(summaries(50));
  assert.equal((await serve(summaries(25), 0)).conversations.length, 50);
});
