// The errors of the calls that a store's owner runs, over a fake wasm module.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHub } from "./event_hub.ts";
import { LocalEndpoint } from "./local_endpoint.ts";
import { ConclaveError } from "../../rules/errors.ts";

test("a call that finds the store closed names the failure that has ended the endpoint, if there is one", async () => {
  const transact = () => Promise.reject(new ConclaveError("closed", "the store is closed"));
  for (const failure of [undefined, { code: "key-used-elsewhere", message: "a copy has signed", retryable: false }]) {
    const events = new EventHub({}, "a store");
    const endpoint = new LocalEndpoint({ events, handle: { database: () => ({ transact }) } });
    events.closed(failure);
    await assert.rejects(endpoint.call("readValue", ["a key"]), failure ?? { code: "closed" });
  }
});
