import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTask } from "node:timers/promises";
import { ConclaveError } from "../../rules/errors.ts";
import { IN_FLIGHT_MAX } from "../../tabs/protocol.ts";
import { PendingSends } from "./pending_sends.ts";
import { waitUntilIdle } from "./wait_until_idle.ts";

const create = () => new PendingSends({});

/**
 * Starts a fake send, whose `state` is `waiting`, `storing`, `stored` or an error code. The test finishes the storing
 * step by settling `store`.
 */
function begin(pending, to, signal) {
  const send = { state: "waiting", store: Promise.withResolvers() };
  const work = async (turn) => {
    send.pass = turn.pass;
    await turn.waitIn(to, signal);
    send.state = "storing";
    await send.store.promise;
    send.state = "stored";
  };
  pending.runWithPreparation(work).catch(({ code }) => (send.state = code));
  return send;
}

async function statesOf(sends) {
  await nextTask();
  return sends.map(({ state }) => state).join();
}

test("cancelling a queued send rejects it at once and preserves the order of the others", async () => {
  const pending = create();
  const cancel = new AbortController();
  const sends = [undefined, cancel.signal, undefined].map((signal) => begin(pending, "agent:bob", signal));
  cancel.abort({ code: "cancelled" });
  assert.equal(await statesOf(sends), "storing,cancelled,waiting");
  sends[0].store.resolve();
  assert.equal(await statesOf(sends), "stored,cancelled,storing");
});

test("a send proceeds once the earlier ones in its conversation have passed their turn or failed", async () => {
  const pending = create();
  const sends = ["bob", "bob", "bob", "eve"].map((name) => begin(pending, `agent:${name}`));
  sends[0].store.reject(new ConclaveError("content-invalid", "too long"));
  assert.equal(await statesOf(sends), "content-invalid,storing,waiting,storing");
  sends[1].pass();
  assert.equal(await statesOf(sends), "content-invalid,storing,storing,storing");
});

test("a send is rejected when IN_FLIGHT_MAX sends are already pending", async () => {
  const pending = create();
  const sends = Array.from({ length: IN_FLIGHT_MAX + 1 }, () => begin(pending, "agent:bob"));
  assert.equal(await statesOf(sends.slice(-2)), "waiting,certification-unavailable");
});

test("waitUntilIdle() also waits for a send that starts during its quiet period", async () => {
  const pending = create();
  let send;
  const client = { call: async () => void (send ??= begin(pending, "agent:bob")) };
  const stateAtEnd = waitUntilIdle({ client, pendingSends: pending }, {}).then(() => send.state);
  await nextTask();
  send.store.resolve();
  assert.equal(await stateAtEnd, "stored");
});
