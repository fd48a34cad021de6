// Tests that a failure is never shown as loading.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../tests/support/until.mjs";
import { ConclaveError } from "../rules/errors.ts";
import { Log } from "../rules/log/log.ts";
import { Broadcast } from "../rules/util/broadcast.ts";
import { LiveValue } from "./live_value.ts";
import { attachInternals } from "../endpoint/internals.ts";

/** Returns a subscribed live value that reads through `read`, and a function that closes its endpoint. */
function subscribed(read) {
  const events = new Broadcast();
  const closed = Promise.withResolvers();
  const endpoint = {
    state: { connection: {} },
    closed: closed.promise,
    events: ({ signal }) => events.subscribe([], signal),
  };
  attachInternals(endpoint, { log: new Log({}) });
  const live = new LiveValue(endpoint, {
    initial: { isLoading: true, error: undefined, items: [] },
    read: async () => ({ isLoading: false, error: undefined, items: read() }),
    watch: () => () => undefined,
  });
  live.subscribe(() => undefined);
  const end = (failure) => {
    closed.resolve(failure);
    events.end();
  };
  return { live, end };
}

test("a failed read ends the loading state with an error, which the next successful read clears", async () => {
  const error = new ConclaveError("corrupt", "a row is damaged");
  let items;
  const { live } = subscribed(() => items ?? assert.fail(error));
  await assert.rejects(live.load(), error);
  assert.deepEqual(live.get(), { isLoading: false, error, items: [] });
  items = ["a"];
  assert.deepEqual(await live.load(), { isLoading: false, error: undefined, items });
});

test("LiveValue keeps its data and reports an error if its endpoint fails, but not on a normal close", async () => {
  const error = new ConclaveError("closed", "the store was deleted");
  const closed = subscribed(() => ["a"]);
  const failed = subscribed(() => ["a"]);
  await Promise.all([closed.live.load(), failed.live.load()]);
  closed.end(undefined);
  failed.end(error);
  await until("the error", () => failed.live.get().error);
  assert.deepEqual(failed.live.get(), { isLoading: false, error, items: ["a"] });
  assert.equal(closed.live.get().error, undefined);
});
