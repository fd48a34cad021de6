// Which users the outbox remembers as its destinations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { principalOf } from "../../../../web-client/ts/extension.ts";
import { Addressees } from "./addressees.ts";

/** The addressees of an outbox that has an entry for each id in `waiting`. */
function addresseesOf(waiting) {
  const scans = { count: 0 };
  async function* scan() {
    scans.count += 1;
    for (const id of waiting) yield { to: `user:${id}` };
  }
  const addressees = new Addressees({ entries: { scan } });
  return { addressees, scans, has: async (id) => addressees.has(await principalOf(id)) };
}

for (const isRead of [true, false])
  test(`users for whom nothing waits are forgotten, ${isRead ? "after" : "before"} the first question`, async () => {
    const { addressees, has } = addresseesOf(["dana"]);
    if (isRead) await has("dana");
    for (let number = 0; number < 1_000; number++) addressees.add(`user:${number}`);
    assert.deepEqual([await has("0"), await has("dana")], [false, true]);
  });

test("a new addressee is known at once, and a large outbox is not read again for it", async () => {
  const { addressees, scans, has } = addresseesOf(Array.from({ length: 300 }, (_, number) => `${number}`));
  assert.equal(await has("dana"), false);
  addressees.add("user:dana");
  assert.deepEqual([await has("dana"), scans.count], [true, 1]);
});
