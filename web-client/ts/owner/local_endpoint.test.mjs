// Tests the errors of the calls that the owning tab runs, using a fake wasm module.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHub } from "./event_hub.ts";
import { LocalEndpoint } from "./local_endpoint.ts";
import { RetirementSendGate } from "./retirement_send_gate.ts";
import { CallFailure, localStatus } from "../backend/transport/status.ts";
import { createValues } from "../store/key_value_store.ts";
import { ConclaveError } from "../rules/errors.ts";

/** The failure with which the transport ends the calls of a retired device. */
const REJECTION = new CallFailure(localStatus("unavailable", "this device is retired"));

test("a call on a closed store rejects with the failure that closed the endpoint, if any", async () => {
  const transact = () => Promise.reject(new ConclaveError("closed", "the store is closed"));
  for (const failure of [undefined, { code: "key-used-elsewhere", message: "a copy has signed", retryable: false }]) {
    const events = new EventHub({}, "a store");
    const endpoint = new LocalEndpoint({ events, handle: { database: () => ({ transact }) }, host: {} });
    events.onClosed(failure);
    await assert.rejects(endpoint.call("readValue", ["a key"]), failure ?? { code: "closed" });
  }
});

test("put() fails with `quota-exceeded` on a full store unless the value is exempt from the quota", async () => {
  const written = [];
  const transact = async (_isWrite, _tables, lookups, decide) => written.push(...decide(lookups.map(() => [])));
  const endpoint = new LocalEndpoint({
    events: new EventHub({}, "a store"),
    handle: { database: () => ({ transact }) },
    host: { valuesQuota: { bytesMax: 100, storeBytes: () => 100 } },
  });
  await assert.rejects(createValues(endpoint).put("a key", 1), { code: "quota-exceeded" });
  await createValues(endpoint, true).put("a key", 1);
  assert.equal(written.length, 1);
});

test("acknowledging a batch of deliveries emits one event with only the ids that succeeded", async () => {
  const reported = [];
  const events = new EventHub({}, "a store");
  events.onStoreChange = ({ ids }) => reported.push(ids);
  const codes = { forgotten: "not-found", refused: "persistence-failed" };
  const acknowledge = async (id) => {
    if (id in codes) throw new ConclaveError(codes[id], id);
  };
  const endpoint = new LocalEndpoint({ events, handle: { acknowledge } });
  const many = Array.from({ length: 100 }, (_, at) => `${at}`);
  assert.deepEqual(await endpoint.call("acknowledge", [["forgotten", ...many]]), many);
  await assert.rejects(endpoint.call("acknowledge", [["refused", "last"]]), { code: "persistence-failed" });
  assert.deepEqual(reported, [many, ["last"]]);
});

test("a send that overlaps the device's retirement fails, unless it only waits for a post that gets stored", async () => {
  /** Starts a send, retires the device, and only then gives the engine's response. */
  function sendWhileRetiring(untilStored, respond) {
    const retirement = new AbortController();
    const { promise, resolve } = Promise.withResolvers();
    const endpoint = new LocalEndpoint({
      events: new EventHub({}, "a store"),
      handle: { send: () => promise.then(respond) },
      gate: new RetirementSendGate(),
      retired: retirement.signal,
    });
    const sending = endpoint.call("send", ["agent:ben", "[]", "an id", untilStored]);
    retirement.abort(REJECTION);
    if (respond) resolve();
    return sending;
  }
  const post = { postId: "an id", hash: "a hash" };
  const failLookup = () => Promise.reject(new ConclaveError("network-unavailable", "the lookup failed"));
  assert.equal(await sendWhileRetiring(true, () => post), post);
  await assert.rejects(sendWhileRetiring(true, failLookup), { code: "device-retired" });
  await assert.rejects(sendWhileRetiring(false), { code: "device-retired" });
});

test("on a retired device, a call that needs the deployment fails with `device-retired`, not as an outage", async () => {
  const outage = { code: "network-unavailable", message: "the lookup failed", retryable: true };
  const retirement = new AbortController();
  const endpoint = new LocalEndpoint({
    events: new EventHub({}, "a store"),
    handle: { principal: () => Promise.reject(outage) },
    connection: { unary: () => Promise.reject(REJECTION) },
    retired: retirement.signal,
  });
  await assert.rejects(endpoint.call("principal", ["agent:ben"]), outage);
  retirement.abort(REJECTION);
  for (const operation of ["principal", "agents", "userId"])
    await assert.rejects(endpoint.call(operation, ["agent:ben"]), { code: "device-retired", retryable: false });
  await assert.rejects(endpoint.call("no such call", []), { code: "store-locked" });
});
