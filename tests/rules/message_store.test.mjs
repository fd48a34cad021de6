// Tests a device's record of a thread, and its cursor in a conversation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { merged, NO_CURSOR } from "../../target/client-package/dist/rules/messages/cursor.js";
import {
  hasListedAlways,
  mayRepair,
  needsReply,
  newThread,
  unreadIn,
  withMessage,
  withOrigin,
  withRead,
} from "../../target/client-package/dist/rules/messages/stored.js";
import { hashFor, unsignedMessage } from "../support/unsigned_messages.mjs";

const [ME, LEE, LAPTOP, PHONE] = ["user:me", "user:lee", "agent:lee-laptop", "agent:lee-phone"];
const NOW = Date.UTC(2027, 0);
const OWN = { kind: "own" };
const NOTICE = { kind: "post", hash: "post", postId: "pst_a", isCertified: false };
const CERTIFIED = { ...NOTICE, isCertified: true };
const passedOnBy = (by) => ({ kind: "passed-on", by });

/** Adds messages to a thread that Lee has begun. Returns the record, and then the stored messages. */
function stored(...all) {
  let thread = newThread("id", { members: [LEE, ME], subject: null }, LAPTOP);
  const messages = all.map(
    ({ origin = CERTIFIED, isRetired = false, isOld = false, listed = [], ...fields }, number) => {
      const arrival = {
        hash: hashFor(number),
        content: unsignedMessage("hi", fields),
        agent: LAPTOP,
        origin,
        isRetired,
      };
      const facts = { own: ME, now: NOW, isOld, listed, links: { isNamed: false, unknown: [] } };
      const [next, message] = withMessage(thread, arrival, facts);
      thread = next;
      return message;
    },
  );
  return [thread, ...messages];
}

const OLD = { isOld: true, origin: passedOnBy(LEE) };

test("a message gets its index by arrival, whatever time it claims, and an old one goes before all others", () => {
  const [thread, ...messages] = stored({}, OLD, { at: "2021-01-01T00:00:00.000Z" }, OLD, { by: ME, origin: OWN });
  assert.deepEqual(
    messages.map(({ index }) => index),
    [0, -1, 1, -2, 2],
  );
  assert.deepEqual([thread.first, thread.next, thread.lastReceived], [-2, 3, 1]);
});

test("the first message names the inviter, also if a reply has overtaken it", () => {
  const inviterAfter = (isNamed, fields) => {
    const arrival = { hash: hashFor("late"), content: unsignedMessage("hi", fields), agent: PHONE, origin: CERTIFIED };
    const facts = { own: ME, now: NOW, isOld: false, listed: [], links: { isNamed, unknown: [] } };
    return withMessage(stored({})[0], arrival, facts)[0].invitedBy;
  };
  assert.equal(inviterAfter(true, {}), PHONE);
  assert.equal(inviterAfter(false, {}), LAPTOP);
  assert.equal(inviterAfter(true, { parents: [hashFor("earlier")] }), LAPTOP);
});

test("a thread's time never goes back, and is never in the future", () => {
  const at = (ms) => ({ at: new Date(ms).toISOString() });
  assert.equal(stored(at(NOW - 1), at(NOW - 9))[0].time, NOW - 1);
  assert.equal(stored(at(NOW + 9))[0].time, NOW);
});

test("only the others' live messages are unread, and the marker never moves back", () => {
  const [thread, first, , , second] = stored({}, { by: ME }, OLD, {}, {});
  assert.deepEqual([thread, withRead(thread, first), withRead(thread, second)].map(unreadIn), [3, 2, 1]);
  assert.equal(unreadIn(withRead(withRead(thread, second), first)), 1);
});

test("the own user's message ends an invitation, unless its device is retired", () => {
  assert.equal(stored({}, { by: ME })[0].invitedBy, undefined);
  const [thread, , thiefs] = stored({}, { by: ME, isRetired: true });
  assert.deepEqual([thread.invitedBy, thread.retired], [LAPTOP, [thiefs.hash]]);
});

test("a message that comes again keeps the origin that proves most", () => {
  const origins = [passedOnBy(LEE), passedOnBy(ME), NOTICE, CERTIFIED, OWN];
  for (const [rank, origin] of origins.entries())
    for (const [otherRank, other] of origins.entries())
      assert.equal(withOrigin(...stored({ origin }), other, ME)?.[1].origin, otherRank > rank ? other : undefined);
});

test("only the own user's device vouches for an old message, and only once", () => {
  const [thread, message] = stored(OLD, OLD, { ...OLD, origin: passedOnBy(ME) });
  assert.equal(thread.unvouched, 2);
  assert.equal(withOrigin(thread, message, CERTIFIED, ME), undefined);
  const vouched = withOrigin(thread, message, passedOnBy(ME), ME);
  assert.equal(vouched[0].unvouched, 1);
  assert.equal(withOrigin(...vouched, passedOnBy(ME), ME), undefined);
});

test("a reply is due only for another member's own post, and only once", () => {
  const [, theirs, mine, passedOn] = stored({}, { by: ME }, { origin: passedOnBy(LEE) });
  const isDue = (message, hash = CERTIFIED.hash) => needsReply(message, { hash }, ME);
  assert.equal(isDue(theirs), true);
  const others = [isDue(theirs, "again"), isDue({ ...theirs, isAnswered: true }), isDue(mine), isDue(passedOn)];
  assert.deepEqual(others, [false, false, false, false]);
});

test("without consent, a device gets only what came from its author while that device has been listed", () => {
  const [one, both] = [{ listed: [LAPTOP] }, { listed: [LAPTOP, PHONE] }];
  const [thread, ...messages] = stored(both, one, both, { ...both, origin: passedOnBy(LEE) });
  const allowed = (device) => messages.flatMap((message) => (mayRepair(thread, message, device) ? message.index : []));
  assert.deepEqual([LAPTOP, PHONE, "agent:stranger"].map(allowed), [[0, 1, 2], [2], []]);
  assert.deepEqual([hasListedAlways(thread, LAPTOP), hasListedAlways(thread, PHONE)], [true, false]);
  assert.equal(hasListedAlways(stored(one, OLD)[0], LAPTOP), false);
});

test("cursors merge to the same one in any order, and any number of times", () => {
  const found = [
    { next: 3, plain: { start: 2, end: 3 }, time: 20 },
    { next: 9 },
    { next: 6, plain: { start: 5, end: 6 } },
    { next: 0, time: 10 },
  ];
  for (const first of found)
    for (const rest of [found, found.toReversed()])
      assert.deepEqual([first, ...rest].reduce(merged, NO_CURSOR), { next: 9, plain: { start: 2, end: 6 }, time: 20 });
  assert.deepEqual(merged(NO_CURSOR, { next: 9 }), { next: 9, plain: undefined, time: undefined });
});
