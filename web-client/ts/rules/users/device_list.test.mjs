// Tests how a stored list of a user's devices is updated from the Registry's responses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { indicatesErasedUser, toPublicDevices, withDeviceAccepted, mergeRegistryResponse } from "./device_list.ts";

const listed = (name, state = "active") => ({ agent: `agent:${name}`, state, registeredAt: name.charCodeAt(0) });
/** Returns the list that results from applying `answers` in order, one millisecond apart. */
const after = (...answers) =>
  answers.reduce((list, answer, at) => mergeRegistryResponse(list, answer, at, at), undefined);
const shown = (list, asks = true) =>
  toPublicDevices(list, "user:dana", asks).map(({ agent, state, isNew, isAccepted }) =>
    [agent.slice(6), state, isNew && "new", !isAccepted && "held"].filter(Boolean).join(" "),
  );

test("a user's initial devices are trusted on first use, and later devices require acceptance", () => {
  const list = after([], [listed("b"), listed("a")], [listed("c"), listed("a", "idle"), listed("b")]);
  assert.deepEqual(shown(list), ["a idle", "b active", "c active new held"]);
  assert.deepEqual(shown(list, false), ["a idle", "b active", "c active new"]);
  const accepted = mergeRegistryResponse(withDeviceAccepted(list, "agent:c"), [listed("c")], 9, 9);
  assert.deepEqual(shown(accepted), ["c active new"]);
});

test("a new device requires acceptance even after an empty response or if it registered earlier", () => {
  assert.deepEqual(shown(after([listed("b")], [], [listed("a")])), ["a active new held"]);
});

test("a retired device stays retired when the Registry later lists it as active", () => {
  assert.deepEqual(shown(after([listed("a", "retired")], [listed("a")])), ["a retired"]);
});

test("a retired device stays retired when the Registry omits it and later lists it again", () => {
  const answers = [[listed("a", "retired"), listed("b")], []];
  assert.deepEqual(shown(after(...answers)), ["a retired"]);
  assert.deepEqual(shown(after(...answers, [listed("a"), listed("c")]), false), ["a retired", "c active new"]);
});

test("the device list evicts the oldest retired devices to stay under the value size limit", () => {
  const time = 1_800_000_000_000;
  const agent = (number) => `agent:u-${String(number).padStart(26, "0")}`;
  const retired = (n) => ({
    agent: agent(n),
    state: "retired",
    registeredAt: time,
    openedAt: time,
    retiredAt: time + n,
  });
  const answers = Array.from({ length: 9 }, (_, at) => Array.from({ length: 201 }, (_, n) => retired(201 * at + n)));
  const list = after(...answers);
  assert.deepEqual([list.devices.length, list.devices[0].agent], [601, agent(9 * 201 - 601)]);
  assert.ok(JSON.stringify(list).length < 131_072);
});

test("a stale Registry response is merged without removing devices, unless the clock was set back", () => {
  const later = mergeRegistryResponse(undefined, [listed("a"), listed("b"), listed("c")], 5, 5);
  const slow = [listed("a", "idle"), listed("b", "retired")];
  assert.deepEqual(shown(mergeRegistryResponse(later, slow, 4, 6)), ["a active", "b retired", "c active"]);
  assert.equal(mergeRegistryResponse(later, slow, 4, 6).askedAt, 5);
  assert.deepEqual(shown(mergeRegistryResponse(later, slow, 1, 2)), ["a idle", "b retired"]);
});

test("lastUsed is the first device in the newest response that is neither retired nor suspended", () => {
  const list = after([listed("c", "retired")], [listed("c"), listed("b"), listed("a")]);
  assert.equal(list.lastUsed, "agent:b");
  assert.equal(mergeRegistryResponse(list, [listed("a"), listed("b")], 0, 2).lastUsed, "agent:b");
  assert.equal(after([listed("a", "suspended")]).lastUsed, undefined);
});

test("accepting a device affects neither the other new devices nor an initial one", () => {
  const list = after([listed("a")], [listed("a"), listed("b"), listed("c")]);
  assert.deepEqual(shown(withDeviceAccepted(list, "agent:b")), ["a active", "b active new", "c active new held"]);
  assert.deepEqual(withDeviceAccepted(list, "agent:a"), list);
});

const ERASED = { userId: undefined, devices: [listed("a", "retired")] };

test("a user counts as erased if a lookup returns no user id and only that device, as retired", () => {
  assert.equal(indicatesErasedUser("agent:a", ERASED), true);
});

for (const [difference, response] of [
  ["has a user id", { userId: "dana" }],
  ["lists a second device", { devices: [...ERASED.devices, listed("b", "retired")] }],
  ["lists a different device", { devices: [listed("b", "retired")] }],
  ["lists the device as suspended", { devices: [listed("a", "suspended")] }],
])
  test(`a user does not count as erased if the response ${difference}`, () => {
    assert.equal(indicatesErasedUser("agent:a", { ...ERASED, ...response }), false);
  });
