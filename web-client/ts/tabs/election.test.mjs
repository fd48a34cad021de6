// Tests one tab's decisions in the store owner election, including message orderings that real tabs produce only by
// chance.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Election } from "./election.ts";

const agent = { name: "ann" };
const HELLO = { kind: "hello", tab: "other" };
const ownership = {};

const kinds = (steps) => steps.map(({ kind }) => kind);
const owner = (epoch, state) => ({ kind: "owner", epoch, state });
const welcome = (epoch, name = "u-first") => ({ kind: "welcome", epoch, agent: JSON.stringify(agent), name });

function attachedTo(epoch) {
  const election = new Election({ agent, isShared: true });
  assert.deepEqual(kinds(election.onOwnerMessage(welcome(epoch))), ["stop-timer", "connect"]);
  return election;
}

function serving(epoch, isShared = true) {
  const election = new Election({ agent, isShared });
  election.onLockAcquired(epoch);
  election.acceptsAgent("u-first");
  election.onEndpointOpened(ownership);
  return election;
}

test("a tab disconnects when the owning tab leaves or is replaced, but not when a former one leaves", () => {
  for (const [message, steps, epoch] of [
    [owner("present", "open"), ["stop-timer"], "present"],
    [owner("former", "leaving"), ["stop-timer"], "present"],
    [owner("present", "leaving"), ["stop-timer", "disconnect"], undefined],
    [owner("next", "opening"), ["stop-timer", "disconnect"], undefined],
    [owner("next", "open"), ["stop-timer", "disconnect", "send-hello"], undefined],
  ]) {
    const election = attachedTo("present");
    assert.deepEqual([kinds(election.onStoreMessage(message)), election.attachedEpoch], [steps, epoch]);
  }
});

test("a tab accepts responses only from the current store owner", () => {
  const election = attachedTo("present");
  const answer = (epoch) => kinds(election.onOwnerMessage({ kind: "response", epoch, number: 1, result: null }));
  assert.deepEqual([answer("present"), answer("former")], [["receive"], []]);
});

test("a store owner accepts tabs only while serving and sends nothing after releasing the lock", () => {
  const election = serving("own");
  assert.deepEqual(election.onStoreMessage(HELLO), [{ kind: "accept", tab: "other", ownership }]);
  election.onStoppedServing();
  assert.deepEqual(election.onStoreMessage(HELLO), [{ kind: "broadcast", message: owner("own", "opening") }]);
  election.onLockReleased();
  assert.deepEqual([election.onStoreMessage(HELLO), election.announce("leaving")], [[], []]);
});

test("a store owner ignores a late welcome message from the previous owner", () => {
  const election = serving("own");
  assert.deepEqual(election.onOwnerMessage(welcome("former")), []);
  assert.equal(election.ownership, ownership);
});

test("a store owner announces itself again when a replaced one wakes up and leaves", () => {
  const election = serving("own");
  assert.deepEqual(election.onStoreMessage(owner("former", "open")), []);
  assert.deepEqual(election.onStoreMessage(owner("former", "leaving")), [
    { kind: "broadcast", message: owner("own", "open") },
  ]);
});

test("a tab yields to a newer release or a deletion unless it owns the store with sharing disabled", () => {
  for (const message of ["newer", { kind: "deleting", name: "u-first" }]) {
    const steps = [attachedTo("present"), serving("own"), serving("own", false)].map((tab) =>
      kinds(tab.onStoreMessage(message)),
    );
    assert.deepEqual(steps, [["end"], ["resign"], []]);
  }
});

test("a tab ignores the deletion of another device, or of any device while it does not know its own", () => {
  for (const tab of [attachedTo("present"), serving("own"), new Election({ agent, isShared: true })])
    assert.deepEqual(tab.onStoreMessage({ kind: "deleting", name: "u-earlier" }), []);
});

test("a tab that missed the deletion of its store does not attach to the device that replaced it", () => {
  const election = attachedTo("present");
  election.onDetached();
  assert.deepEqual(kinds(election.onOwnerMessage(welcome("next"))), ["stop-timer", "connect"]);
  election.onDetached();
  const steps = election.onOwnerMessage(welcome("last", "u-second"));
  assert.deepEqual([kinds(steps), steps[0].failure.retryable], [["end"], true]);
});

test("a tab that has left the election stays silent if it gets the lock, but can still clean up", () => {
  const election = serving("own");
  assert.deepEqual([election.end(), election.end()], [true, false]);
  election.onLockAcquired("late");
  assert.deepEqual([election.announce("opening"), election.onStoreMessage(HELLO)], [[], []]);
  assert.equal(election.ownership, ownership);
});
