// Tests that an endpoint's timers end with it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { Log } from "../rules/log/log.ts";
import { EndpointInternals } from "./internals.ts";

test("closing the endpoint cancels its timers, and no later timer starts", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const closed = Promise.withResolvers();
  const log = new Log({});
  const client = { log, closed: closed.promise, watch: () => () => undefined };
  const internals = new EndpointInternals({}, { name: "ann" }, client, { log });
  const fired = [];
  internals.startTimer(() => fired.push("early"), 1);
  internals.startTimer(() => fired.push("pending"), 2);
  t.mock.timers.tick(1);
  closed.resolve();
  await settle();
  internals.startTimer(() => fired.push("late"), 1);
  t.mock.timers.tick(1);
  assert.deepEqual(fired, ["early"]);
});
