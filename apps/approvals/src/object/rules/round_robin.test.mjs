// One party's results must not hold up those of another.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RoundRobin } from "./round_robin.ts";

test("a party with many results delays another's result by one", () => {
  const roundRobin = new RoundRobin();
  const order = [];
  const due = new Set(["eve", "eve", "eve", "ann", "ann"].map((party) => ({ party })));
  for (let next; (next = roundRobin.take([...due])); due.delete(next)) order.push(next.party);
  assert.deepEqual(order, ["eve", "ann", "eve", "ann", "eve"]);
});
