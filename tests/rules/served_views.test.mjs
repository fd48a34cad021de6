// @ts-nocheck
// Runs `support/year/served_views.mjs`, a seeded simulation of several tabs with owner changes and lost messages. A tab
// can notice a lost message only from a later one, so each round ends with one more message to every tab.
// `agents/planted_mistakes.test.mjs` shows that the simulation can fail.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scaled } from "../support/scale.mjs";
import { simulateSeed } from "../support/year/served_views.mjs";

const SEEDS = scaled(4);

test("every view and list ends equal to a fresh snapshot, and unchanged rows keep their identity", async () => {
  const totals = {};
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { error, counts } = await simulateSeed(seed);
    const command = `node tests/support/year/main.mjs ${seed} --tabs --explain`;
    if (error) assert.fail(`Seed ${seed} fails. To see why, run: ${command}\n${error.stack}`);
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  }
  for (const [name, total] of Object.entries(totals)) assert.ok(total >= SEEDS, `only ${total} ${name}`);
});
