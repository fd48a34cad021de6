// @ts-nocheck
// The further checkers of a year whose shop is an `ObjectShop`. They have the form of those in `checkers.mjs`.

import { isOverdue } from "./checkers.mjs";
import { HOUR, MINUTE } from "./scheduler.mjs";

/** A hand-over that crashes has a backoff, which begins at ten seconds. */
const RETRIES_MS = 5 * MINUTE;

/** What a user's history has in its first page. */
const PAGE = 50;

export const OBJECT_CHECKERS = {
  "no receipt is lost or changed":
    ({ shop }) =>
    () =>
      shop.model.changes(),

  "each receipt gets a date": (world) =>
    function* () {
      const since = Math.max(world.lastEventAt, world.shop.steadySince, world.recoveredAt(["outage", "registry"]));
      for (const { key, stage, text } of world.shop.model.rows.values()) {
        if (stage === "open" || stage === "lost" || !text.endsWith('"timestamp":null}')) continue;
        const endedAt = Date.parse(JSON.parse(text).outcome.payload.at);
        if (isOverdue(world, Math.max(since, endedAt) + HOUR + RETRIES_MS)) yield `${key} has none`;
      }
    },

  "a used key asks nobody":
    ({ shop }) =>
    () =>
      shop.reuses.splice(0),

  "what a former agent has left is reported once": (world) =>
    function* () {
      const { model, steadySince } = world.shop;
      for (const message of model.repeatedReports.splice(0)) yield `a second report: ${message}`;
      if (isOverdue(world, world.lastEventAt, steadySince))
        for (const key of model.unreported) yield `${key} is not reported`;
    },

  "onApproval gets the agent's own results": (world) =>
    function* () {
      for (const key of world.shop.foreignResults.splice(0)) yield `it gets a former agent's ${key}`;
      for (const { key, handledAt } of dueForHandOver(world)) if (handledAt === undefined) yield `it never gets ${key}`;
    },

  "a hand-over leaves no values": (world) =>
    function* () {
      // The outbox may still have the outcome for a device that is away.
      const keys = world.shop.engine.database.keys().filter((key) => key.startsWith("approvals/"));
      const parts = new Set(keys.flatMap((key) => key.split("/")));
      for (const { key, id } of dueForHandOver(world))
        if (parts.has(key) || parts.has(id)) yield `the values still have ${key}`;
    },

  "an erased user stays erased": (world) => {
    let seen;
    return function* () {
      const { shop, operator } = world;
      const erasures = operator.erasures.filter(({ isDone }) => isDone);
      const state = [erasures.length, shop.address, shop.storage.commits, shop.engine.calls].join();
      if (erasures.length === 0 || state === seen) return;
      seen = state;
      for (const erasure of erasures)
        for (const place of tracesOf(world, erasure)) yield `${erasure.user} is in ${place}`;
    };
  },

  "a device shows its user's receipts": (world) =>
    function* () {
      for (const { label, engine, state, history } of world.devices.filter(({ isOpen }) => isOpen)) {
        for (const { key, asker, status } of state.requests)
          if (asker !== world.shop.address && ["open", "sending", "sent"].includes(status))
            yield `${label} shows a former agent's ${key} as ${status}`;
        if (state.historyError?.retryable === false)
          yield `${label} refuses its history: ${state.historyError.message}`;
        if (history === undefined || !isOverdue(world, history.at) || state.requests.length >= PAGE) continue;
        // A block hides the asker's requests.
        if ([world.shop.address, ...world.shop.formerly].some((one) => engine.contacts.standingOf(one) === "blocked"))
          continue;
        const ended = new Set(state.requests.flatMap(({ key, decidedAt }) => (decidedAt ? key : [])));
        for (const key of history.keys) if (!ended.has(key)) yield `${label} lacks ${key}`;
      }
    },
};

/** The present agent's requests whose hand-over must be over. */
function dueForHandOver(world) {
  const { shop } = world;
  const since = Math.max(shop.steadySince, shop.handlerFailsUntil);
  return [...shop.requests.values()].filter(
    ({ endings: [ending] }) => ending && isOverdue(world, Math.max(ending.at, since) + RETRIES_MS),
  );
}

/** Yields each value, row and key of the object that has the id of an erased user, or the name of one of her devices. */
function* tracesOf(world, { user, receipts, isInTeam }) {
  const { engine, storage } = world.shop;
  const id = user.slice("user:".length);
  const names = new RegExp(
    [`(user:|user%3A|list/)${id}`, ...world.devicesOf(user).map((one) => one.address)].join("|"),
  );
  const textOf = (value) => (value instanceof Uint8Array ? Buffer.from(value).toString() : JSON.stringify(value));
  const rows = [...storage.dump()];
  const isShared = ([table, { facts }]) => table === "conclave_receipts" && JSON.parse(facts).to.length > 1;
  const shared = new Set(rows.filter(isShared).map(([, { number }]) => number));
  for (const [table, row] of [...rows, ...engine.database.entries().map((entry) => ["the values", entry])]) {
    const mayStay = table.startsWith("conclave_receipts") ? !receipts || shared.has(row.number) : isInTeam;
    const text = mayStay ? "" : Object.values(row).map(textOf).join();
    if (names.test(text)) yield `${table}: ${text.slice(0, 500)}`;
  }
}
