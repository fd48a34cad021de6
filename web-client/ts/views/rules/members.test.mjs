// Tests which members a view shows as pending, and which as having switched to another device.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PendingMembersGracePeriod, pendingMembersToShow } from "./pending_members.ts";
import { absentMemberMovesAt, replacementMembers, withDeviceSwitches } from "./device_switches.ts";

const OWN = "agent:own";
const member = (name, user, device = "ok") => ({ agent: `agent:${name}`, user: user && `user:${user}`, device });
const NOW = 1_800_000_000_000;

test("pending members are shown after a five-second grace period, which restarts on progress", () => {
  const grace = new PendingMembersGracePeriod();
  grace.end();
  assert.equal(grace.needsStartTime, false);
  assert.equal(grace.recordWaitAndGetRemainingMs(7, NOW), 5_000);
  assert.equal(grace.recordWaitAndGetRemainingMs(7, NOW + 1_000), 4_000);
  assert.equal(grace.recordWaitAndGetRemainingMs(8, NOW + 4_000), 5_000);
  assert.equal(grace.recordWaitAndGetRemainingMs(8, NOW + 9_000), 0);
});

test("a newly opened view counts the time already waited towards the five-second grace period", () => {
  const remaining = [-60_000, -1_000, 60_000].map((ms) =>
    new PendingMembersGracePeriod().recordWaitAndGetRemainingMs(7, NOW, NOW + ms),
  );
  assert.deepEqual(remaining, [0, 4_000, 5_000]);
});

test("a retired member is listed as pending only if no one else's signature is missing", () => {
  const members = [member("own"), member("ann", "ann", "retired"), member("ben"), member("cem")];
  assert.deepEqual(pendingMembersToShow({ for: "proposal", members: ["agent:ann"] }, members), []);
  assert.deepEqual(pendingMembersToShow({ for: "signatures", members: ["agent:ann", "agent:ben"] }, members), [
    "agent:ben",
  ]);
  assert.deepEqual(pendingMembersToShow({ for: "signatures", members: ["agent:ann"] }, members), ["agent:ann"]);
});

test("a member's device switch is reported only if the other members cannot certify the post", () => {
  function movesOf({ moved, awaited = "bcd", retired = "", posts = 1 }) {
    const members = ["a", "b", "c", "d"].map((name) => ({
      ...member(name, name, name === retired ? "retired" : "ok"),
      isAwaited: awaited.includes(name),
    }));
    const later = new Map(Array.from(moved, (name) => [`agent:${name}`, name]));
    return withDeviceSwitches(members, later, posts).flatMap(({ movedTo }) => movedTo ?? []);
  }
  assert.deepEqual(movesOf({ moved: "b" }), []);
  assert.deepEqual(movesOf({ moved: "bc" }), ["b", "c"]);
  assert.deepEqual(movesOf({ moved: "b", posts: 0 }), ["b"]);
  assert.deepEqual(movesOf({ moved: "b", awaited: "bc", retired: "d" }), ["b"]);
  // When only one member is awaited, such as a post's author, no other member can sign in its place.
  assert.deepEqual(movesOf({ moved: "bc", awaited: "b" }), ["b"]);
});

test("an absent member moves an hour after its first missed post, or a week if its user alternates devices", () => {
  const HOUR = 3_600_000;
  const signers = (names) => Array.from(names, (name) => ({ agent: `agent:${name}` }));
  const row = (hour, signed, stored = signed) => ({
    receivedAt: hour * HOUR,
    entry: { actionSigners: signers(signed), durabilitySigners: signers(stored) },
  });
  const movesAt = (registeredHour, ...rows) =>
    absentMemberMovesAt("agent:d", { registeredAt: registeredHour * HOUR }, rows) / HOUR;
  const missed = [row(1, "abcd"), row(5, "abc"), row(9, "abc")];
  assert.equal(movesAt(2, ...missed), 6);
  assert.equal(movesAt(0, ...missed), 5 + 7 * 24);
  // A member that has missed the whole page has moved, whenever its other device was registered.
  assert.equal(movesAt(0, ...missed.slice(1)), 6);
  // A device that comes back signs or votes for the newest post only.
  assert.equal(movesAt(2, ...missed, row(10, "abc", "abd")), Infinity);
  assert.equal(movesAt(2, row(1, "abcd"), { receivedAt: 5 * HOUR, entry: undefined }), Infinity);
  // An author's own date counts only if the backend's time is unknown.
  assert.equal(movesAt(2, missed[0], { ...missed[1], at: 0 }), 6);
  assert.equal(movesAt(2, missed[0], { entry: missed[1].entry, at: 3 * HOUR }), 4);
});

test("a replacement conversation swaps a retired or moved device for its user, and keeps the other devices", () => {
  const moved = { ...member("laptop", "ben"), movedTo: { agent: "agent:phone" } };
  const members = [member("own", "ann"), moved, member("stolen", "cem", "retired")];
  assert.deepEqual(replacementMembers(members), [OWN, "user:ben", "user:cem"]);
});

test("there is no replacement conversation if a retired device's user has been erased", () => {
  assert.equal(replacementMembers([member("own", "ann"), member("erased", undefined, "retired")]), undefined);
});
