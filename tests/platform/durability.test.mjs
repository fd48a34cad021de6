// Tests that data survives a killed runtime, a stopped deployment and a configuration change. For crashes with many
// shards and open streams, see `history.test.mjs`.

import assert from "node:assert/strict";
import fs from "node:fs";
import { describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { AS_OPERATOR, OPERATOR } from "../support/operator.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const publish = async (client, envelope) => (await client.publish.publish({ envelopes: [envelope] })).envelopeMetas[0];
const read = async (client, group) =>
  (await client.query.query({ queries: [{ topic: envelopes.groupTopic(group) }], limit: 1000 })).envelopes;

/** Retries a publish with the same bytes until it succeeds (API-224, API-284). */
async function publishUntilAnswered(client, envelope) {
  return until("the publish to be answered", () => publish(client, envelope));
}

async function withDeployment(options, body) {
  const deployment = await Deployment.start({ variables: OPERATOR, ...options });
  try {
    await body(deployment, connect(deployment.url));
  } finally {
    await deployment.stop();
  }
}

async function withState(body) {
  const folder = temporaryFolder();
  try {
    await body(folder.path);
  } finally {
    folder.remove();
  }
}

describe("durability", () => {
  // API-202, API-222, API-224, API-287, API-288, API-289
  test("killing the runtime under load neither loses nor duplicates envelopes", async () => {
    await withState((state) =>
      withDeployment({ state, shards: 1 }, async (deployment, client) => {
        const group = envelopes.groupId();
        const answered = new Map();
        const writer = async (number) => {
          for (let round = 0; round < 15; round += 1) {
            const text = `${number}-${round}`;
            answered.set(text, await publishUntilAnswered(client, envelopes.groupMessage(group, text)));
          }
        };
        const writers = Promise.all(Array.from({ length: 4 }, (_, number) => writer(number)));
        for (const share of [10, 30]) {
          // Poll every 5 ms, because with a longer interval the writers might finish before the kill.
          await until("some publishes", () => answered.size >= share, DEFAULT_DEADLINE_MS, 5);
          await deployment.killRuntime();
        }
        await writers;
        const stored = await until("a page", () => read(client, group));
        assert.equal(stored.length, answered.size);
        for (const envelope of stored) {
          assert.deepEqual(envelope.meta, answered.get(envelopes.textOf(envelope)));
        }
        const ids = stored.map(({ meta }) => meta.cursor.sequenceId);
        assert.deepEqual(
          ids,
          [...ids].sort((a, b) => (a < b ? -1 : 1)),
        );
        assert.equal(new Set(ids).size, ids.length);
      }),
    );
  });

  // API-288, API-291
  test("a restart keeps envelopes, Router id, boundary and shard count even if CONCLAVE_SHARDS changes", async () => {
    await withState(async (state) => {
      const group = envelopes.groupId();
      let stored;
      let status;
      await withDeployment({ state, shards: 4 }, async (_, client) => {
        stored = await publish(client, envelopes.groupMessage(group, "kept"));
        status = await client.operator.getStatus({}, AS_OPERATOR);
      });
      await withDeployment({ state, shards: 1 }, async (_, client) => {
        const [envelope] = await read(client, group);
        assert.deepEqual(envelope.meta, stored);
        const later = await client.operator.getStatus({}, AS_OPERATOR);
        assert.deepEqual([later.routerInstanceId, later.shardCount], [status.routerInstanceId, 4]);
        assert.ok(later.closedAllocationBoundary >= status.closedAllocationBoundary);
        const next = await publish(client, envelopes.groupMessage(group, "later"));
        assert.ok(next.cursor.sequenceId > stored.cursor.sequenceId);
      });
    });
  });

  for (const shards of [1, 2]) {
    // API-287, API-289, API-291
    test(`a reader's cursor skips nothing after an older state folder is put back (shards: ${shards})`, async () => {
      const group = envelopes.groupId();
      const say = (client, text) => publish(client, envelopes.groupMessage(group, text));
      await withState((state) =>
        withState(async (copy) => {
          await withDeployment({ state, shards }, (_, client) => say(client, "kept"));
          fs.cpSync(state, copy, { recursive: true });
          let lost;
          let status;
          await withDeployment({ state, shards }, async (_, client) => {
            lost = await say(client, "lost");
            status = await client.operator.getStatus({}, AS_OPERATOR);
          });
          await withDeployment({ state: copy, shards }, async (_, client) => {
            const later = await client.operator.getStatus({}, AS_OPERATOR);
            assert.ok(later.closedAllocationBoundary >= status.closedAllocationBoundary);
            const next = await say(client, "new");
            const page = await client.query.query({ queries: [{ topic: lost.topic, cursor: lost.cursor }] });
            assert.deepEqual(
              page.envelopes.map(({ meta }) => meta),
              [next],
            );
          });
        }),
      );
    });
  }
});

// Each failing start takes five seconds to time out, so these tests run concurrently.
describe("startup failures", { concurrency: true }, () => {
  test("a deployment fails its health check with a Registry error if the Registry seed has changed", async () => {
    const seeded = (fill) => ({ CONCLAVE_REGISTRY_SEED: Buffer.alloc(32, fill).toString("base64url") });
    await withState(async (state) => {
      await withDeployment({ state, shards: 1, variables: seeded(1) }, (_, client) => client.registry.getSigner({}));
      const started = withDeployment({ state, shards: 1, variables: seeded(2) }, () => {});
      await assert.rejects(started, /is not serving: .*Registry/);
    });
  });

  test("a deployment with an invalid variable fails to start, and the error names the variable", async () => {
    const variables = { CONCLAVE_KEEPALIVE_INTERVAL_MS: "soon" };
    await assert.rejects(Deployment.start({ variables }), /CONCLAVE_KEEPALIVE_INTERVAL_MS/);
  });
});
