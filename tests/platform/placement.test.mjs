// Tests where Durable Objects are created. workerd does not support jurisdictions, so most of these tests use fakes.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  claimJurisdiction,
  recordJurisdiction,
  isInJurisdiction,
  withPlacement,
} from "../../edge/js/object_placement.js";
import { connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";

/**
 * Simulates one Durable Object name, which has separate storage in each jurisdiction. Returns a function that starts
 * the object in a given jurisdiction, as `durable_object.js` does.
 */
function objectName() {
  const storages = {};
  const storageIn = (jurisdiction) => {
    const values = new Map();
    const tables = [];
    const kv = { get: (key) => values.get(key), put: (key, value) => values.set(key, value) };
    return (storages[jurisdiction] ??= { tables, kv, sql: { exec: () => ({ toArray: () => tables }) } });
  };
  return async (wanted) => {
    const storage = storageIn(wanted);
    if (!isInJurisdiction(storage, wanted))
      await recordJurisdiction(storage, wanted, async () => claimJurisdiction(storageIn(""), wanted));
    storage.tables.push("envelope");
  };
}

test("withPlacement() applies the location hint and the jurisdiction to a stub", () => {
  const namespace = (area) => ({
    jurisdiction: namespace,
    getByName: (name, { locationHint }) => [name, locationHint, area],
  });
  assert.deepEqual(withPlacement(namespace(), "weur", "eu").getByName("registry"), ["registry", "weur", "eu"]);
  assert.deepEqual(withPlacement(namespace(), "oc", undefined).getByName("shard-0"), ["shard-0", "oc", undefined]);
});

test("an object fails to start after its jurisdiction changes, until the change is reverted", async () => {
  for (const [first, later] of [
    ["", "eu"],
    ["eu", "us"],
    ["eu", ""],
  ]) {
    const start = objectName();
    await start(first);
    await assert.rejects(start(later), new RegExp(`created with "${first}"`));
    await start(first);
  }
});

test("publishing and the Registry work in a deployment with a location hint", async (context) => {
  const deployment = await Deployment.start({ shards: 2, variables: { CONCLAVE_LOCATION_HINT: "weur" } });
  context.after(() => deployment.stop());
  const client = connect(deployment.url);
  await client.publish.publish({ envelopes: [groupMessage(groupId(), "placed")] });
  assert.ok((await client.registry.getSigner({})).thumbprintUri);
});
