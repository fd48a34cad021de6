// Tests where objects are created. workerd has no jurisdictions, so most of this runs against fakes.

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

/** Returns a function that starts one object name under a jurisdiction, as `durable_object.js` does. */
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

test("a stub has the location hint and the jurisdiction", () => {
  const namespace = (area) => ({
    jurisdiction: namespace,
    getByName: (name, { locationHint }) => [name, locationHint, area],
  });
  assert.deepEqual(withPlacement(namespace(), "weur", "eu").getByName("registry"), ["registry", "weur", "eu"]);
  assert.deepEqual(withPlacement(namespace(), "oc", undefined).getByName("shard-0"), ["shard-0", "oc", undefined]);
});

test("setting, changing or removing the jurisdiction is refused until it is undone", async () => {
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

test("a deployment with a location hint reaches all kinds of object", async (context) => {
  const deployment = await Deployment.start({ shards: 2, variables: { CONCLAVE_LOCATION_HINT: "weur" } });
  context.after(() => deployment.stop());
  const client = connect(deployment.url);
  await client.publish.publish({ envelopes: [groupMessage(groupId(), "placed")] });
  assert.ok((await client.registry.getSigner({})).thumbprintUri);
});
