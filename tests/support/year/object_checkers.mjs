// @ts-nocheck
// Additional checkers for a year in which the shop is an `ObjectShop`. They have the same structure as those in
// `checkers.mjs`.

import { ObjectDatabase } from "../../../web-client/ts/hosts/durable_object/database.ts";
import { isOverdue } from "./checkers.mjs";
import { DAY } from "./scheduler.mjs";

export const OBJECT_CHECKERS = {
  "a previous agent's store is kept for 30 days or until a user is erased": (world) =>
    function* () {
      const { shop, operator, time } = world;
      for (const { database, since } of shop.formerStores) {
        const dueAt = since + 30 * DAY;
        const exists = ObjectDatabase.existing(shop.storage, database) !== undefined;
        if (exists && isOverdue(world, dueAt, shop.steadySince)) yield `${database} is still there`;
        if (!exists && time.now < dueAt && operator.lastErasureAt < since) yield `${database} is gone`;
      }
    },

  "no data about an erased user remains or reappears": (world) => {
    let seen;
    return function* () {
      const { shop, operator } = world;
      const erasures = operator.erasures.filter(({ isDone }) => isDone);
      const state = [erasures.length, shop.address, shop.storage.commits, shop.engine.calls].join();
      if (erasures.length === 0 || state === seen) return;
      seen = state;
      for (const erasure of erasures)
        for (const place of findUserTraces(world, erasure)) yield `${erasure.user} is in ${place}`;
    };
  },
};

/**
 * Yields every value, row and key in the object that contains the erased user's id or the name of one of the user's
 * devices.
 */
function* findUserTraces(world, { user }) {
  const { engine, storage } = world.shop;
  const id = user.slice("user:".length);
  const names = new RegExp(
    [`(user:|user%3A|list/)${id}`, ...world.devicesOf(user).map((one) => one.address)].join("|"),
  );
  const textOf = (value) => (value instanceof Uint8Array ? Buffer.from(value).toString() : JSON.stringify(value));
  for (const [table, row] of [...storage.dump(), ...engine.database.entries().map((entry) => ["the values", entry])]) {
    const text = Object.values(row).map(textOf).join();
    if (names.test(text)) yield `${table}: ${text.slice(0, 500)}`;
  }
}
