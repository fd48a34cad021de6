// The rules of the outbox, without a store or a network. The simulated year runs them together.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readContent, withContext } from "../../../../../web-client/ts/index.ts";
import { contentFor, newEntry, withDevices, withoutDevice, withPost } from "./entry.ts";
import {
  chooseDevices,
  emptied,
  indexesOfMailbox,
  newMailbox,
  obstacleOf,
  withAttempt,
  withLookup,
  withSignOfLife,
} from "./mailbox.ts";
import { obstacleTo } from "./window.ts";

const BEN = "user:ben";
const KIM = "user:kim";
const EXTRA = `devices of ${BEN}`;
const LAPTOP = "agent:laptop";
const PHONE = "agent:phone";
const TABLET = "agent:tablet";
const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;

const ENTRY = /** @type {const} */ ({ to: BEN, key: "k", until: 9, payer: KIM });
const REQUEST = newEntry({ ...ENTRY, payload: { kind: "request", approval: "a" } }, "box", 1);

test("a request's causer pays for the active devices that it finds, and the addressee for a limited number of others", () => {
  const first = withDevices(withDevices(REQUEST, [], 2), [LAPTOP], 2);
  assert.deepEqual(withDevices(first, [LAPTOP, PHONE, TABLET], 2).waiting, { [LAPTOP]: KIM, [PHONE]: EXTRA });
  assert.deepEqual(withDevices(withPost(first, LAPTOP), [LAPTOP, PHONE], 2).waiting, { [PHONE]: EXTRA });
  const withIdle = withDevices(REQUEST, [LAPTOP, PHONE], 2, [PHONE]);
  assert.deepEqual(withIdle.waiting, { [LAPTOP]: KIM, [PHONE]: EXTRA });
  assert.equal(withDevices({ ...first, payer: BEN }, [PHONE], 2).waiting[PHONE], BEN, "his own request");
});

test("a request stays for later devices, and an outcome ends with its last device", () => {
  const waiting = /** @type {const} */ ({ [LAPTOP]: KIM, [PHONE]: KIM });
  const outcome = newEntry({ ...ENTRY, payload: { kind: "outcome", approval: "a" }, waiting }, "box", 1);
  const withoutBoth = (entry) => withoutDevice(withPost(entry, LAPTOP), PHONE);
  assert.equal(withoutBoth(outcome), undefined);
  assert.partialDeepStrictEqual(withoutBoth({ ...REQUEST, waiting }), { stage: "settled", posted: [LAPTOP] });
});

test("a device that is away keeps room for the outcomes of its requests, and for the requests that are open on its return", () => {
  const room = (kind, facts) =>
    Array.from({ length: 999 }).findIndex((_, unfinished) =>
      obstacleTo(kind, { state: "active", isPresent: false, readState: "behind", unfinished, ...facts }, 256),
    );
  const rooms = (facts) => ["request", "outcome", "message"].map((kind) => room(kind, facts));
  assert.deepEqual(rooms({}), [64, 192, 128]);
  assert.deepEqual(rooms({ isPresent: true }), [224, 256, 128]);
  assert.deepEqual(rooms({ state: "idle" }), [1, 192, 128]);
  assert.deepEqual(rooms({ state: "suspended" }), [0, 192, 0]);
  for (const readState of ["blocked", "over-quota", "notices-full"]) assert.equal(room("request", { readState }), 0);
});

test("a lookup chooses the active devices and the idle ones that answer, and says why there is none", () => {
  const choose = (state, isAccepted = true, answering = []) =>
    chooseDevices([{ agent: LAPTOP, user: BEN, state, isAccepted, isNew: true, registeredAt: 0 }], answering);
  assert.deepEqual([choose("active").devices, choose("idle", true, [LAPTOP]).devices], [[LAPTOP], [LAPTOP]]);
  const none = [choose("idle"), choose("active", false), choose("suspended"), choose("retired", true, [LAPTOP])];
  assert.deepEqual(
    none.map((found) => obstacleOf(withLookup(newMailbox(BEN, "box"), found, 0))),
    ["away", "unaccepted", "suspended", "no-device"],
  );
});

test("a reply that has waited is dated when it is posted, so it does not contradict the requests that passed it", () => {
  const payload = { kind: "message", content: withContext("Done", { at: 1, after: null }), after: {} };
  assert.equal(readContent(contentFor(payload, LAPTOP, DAY_MS)).context.at, DAY_MS);
});

test("a device that was pushed out is chosen until it stays silent, and again after a sign of life", () => {
  const listed = [
    { agent: LAPTOP, state: "idle", isAccepted: true },
    { agent: PHONE, state: "active", isAccepted: true },
  ];
  const lookUp = (mailbox) => withLookup(mailbox, chooseDevices(listed, mailbox.devices, [LAPTOP], mailbox.silent), 0);
  const first = lookUp(newMailbox(BEN, "box"));
  assert.deepEqual(first.devices, [PHONE, LAPTOP]);
  const results = [{ device: LAPTOP, wait: "away", isReached: false, isGone: true }];
  const silent = lookUp(withAttempt(first, { results, has: "nothing", isOnline: true, now: 0 }));
  assert.deepEqual(lookUp(silent).devices, [PHONE]);
  assert.deepEqual(lookUp(withSignOfLife(silent, LAPTOP)).devices, [PHONE, LAPTOP]);
});

/** Ben's mailbox, with one device. */
class Ben {
  mailbox = withLookup(newMailbox(BEN, "box"), { devices: [LAPTOP] }, 0);

  attempt(now, wait, { isReached = false, ...others } = {}) {
    const results = [{ device: LAPTOP, wait, isReached, isGone: false }];
    this.mailbox = withAttempt(this.mailbox, { results, has: "requests", isOnline: true, now, ...others });
    return this.mailbox;
  }
}

test("an absence is reported once, when a device that is there would have answered, and needs no timer afterwards", () => {
  const ben = new Ben();
  assert.equal(ben.attempt(0, "away", { isOnline: false }).stall, undefined);
  assert.partialDeepStrictEqual(ben.attempt(1_000, "away"), { stall: { isReported: false }, retry: { at: 9_000 } });
  assert.partialDeepStrictEqual(ben.attempt(9_000, "away"), { stall: { isReported: true }, retry: undefined });
  assert.equal(ben.attempt(10_000, undefined, { has: "nothing" }).stall.isReported, true);
  assert.equal(ben.attempt(11_000, undefined, { isReached: true }).stall, undefined);
});

test("only a failure, a suspension and a budget have a timer, and a burst of entries does not lengthen its backoff", () => {
  const retryAt = (wait) => new Ben().attempt(0, wait, { has: "entries" }).retry?.at;
  const waits = ["network", "suspended", "budget", "away", "blocked", undefined];
  assert.deepEqual(waits.map(retryAt), [1_000, HOUR_MS, DAY_MS, undefined, undefined, undefined]);
  const ben = new Ben();
  const times = [0, 1, 2, 1_000, 3_000].map((now) => ben.attempt(now, "network").retry.at);
  assert.deepEqual(times, [1_000, 1_000, 1_000, 3_000, 7_000]);
});

test("a mailbox without entries causes no work after its last review", () => {
  const mailbox = new Ben().attempt(0, "away", { has: "entries" });
  assert.equal(indexesOfMailbox(emptied(mailbox, DAY_MS - 1)).length, 1);
  assert.deepEqual(indexesOfMailbox(emptied(mailbox, DAY_MS)), []);
  assert.equal(emptied(newMailbox(LAPTOP, "box"), 0), undefined);
});
