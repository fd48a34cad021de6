// Tests that data survives a killed runtime, a stopped deployment, a panic and a configuration change.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { AS_OPERATOR, OPERATOR } from "../support/operator.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const publish = async (client, envelope) => (await client.publish.publish({ envelopes: [envelope] })).envelopeMetas[0];
const read = async (client, group) =>
  (await client.query.query({ queries: [{ topic: envelopes.groupTopic(group) }], limit: 1000 })).envelopes;

/** Retries a publish with the same bytes until it is answered (API-224, API-284). */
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
  for (const shards of [1, 16]) {
    // API-202, API-222, API-224, API-287, API-288, API-289
    test(`a runtime killed under load loses and repeats nothing, over ${shards} shard(s)`, async () => {
      await withState((state) =>
        withDeployment({ state, shards }, async (deployment, client) => {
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
            // After a longer pause, the writers might be done before the kill.
            await until("some publishes", () => answered.size >= share, SOON_MS, 5);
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
  }

  // API-288, API-291
  test("a deployment stopped and started again has its envelopes, its instance and its boundary", async () => {
    await withState(async (state) => {
      const group = envelopes.groupId();
      let stored;
      let status;
      await withDeployment({ state }, async (_, client) => {
        stored = await publish(client, envelopes.groupMessage(group, "kept"));
        status = await client.operator.getStatus({}, AS_OPERATOR);
      });
      await withDeployment({ state }, async (_, client) => {
        const [envelope] = await read(client, group);
        assert.deepEqual(envelope.meta, stored);
        const later = await client.operator.getStatus({}, AS_OPERATOR);
        assert.equal(later.routerInstanceId, status.routerInstanceId);
        assert.ok(later.closedAllocationBoundary >= status.closedAllocationBoundary);
        const next = await publish(client, envelopes.groupMessage(group, "later"));
        assert.ok(next.cursor.sequenceId > stored.cursor.sequenceId);
      });
    });
  });

  // API-254
  test("a stream cut by a restart and opened again from its cursor skips and repeats nothing", async () => {
    await withState((state) =>
      withDeployment({ state }, async (deployment, client) => {
        const group = envelopes.groupId();
        const received = [];
        let cursor = { sequenceId: 0n };
        let finished = false;
        const reader = (async () => {
          while (!finished) {
            try {
              const topics = [{ topic: envelopes.groupTopic(group), cursor }];
              for await (const { response } of client.subscription.subscribeStatic({ topics })) {
                if (response.case !== "messages") continue;
                for (const envelope of response.value.envelopes) {
                  received.push(envelopes.textOf(envelope));
                  cursor = envelope.meta.cursor;
                }
                if (received.length === 20) {
                  finished = true;
                  break;
                }
              }
            } catch (error) {
              if (!("code" in error)) throw error;
            }
          }
        })();
        for (let number = 0; number < 20; number += 1) {
          await publishUntilAnswered(client, envelopes.groupMessage(group, `${number}`));
          if (number === 7) await deployment.killRuntime();
        }
        await reader;
        assert.deepEqual(
          received,
          Array.from({ length: 20 }, (_, number) => `${number}`),
        );
      }),
    );
  });

  test("a deployment keeps its shards and their envelopes when the variable changes, in either direction", async () => {
    for (const [created, changed] of [
      [1, 4],
      [16, 1],
    ]) {
      await withState(async (state) => {
        const groups = Array.from({ length: 8 }, () => envelopes.groupId());
        await withDeployment({ state, shards: created }, async (_, client) => {
          for (const group of groups) await publish(client, envelopes.groupMessage(group, "kept"));
        });
        await withDeployment({ state, shards: changed }, async (_, client) => {
          for (const group of groups) {
            await publish(client, envelopes.groupMessage(group, "added"));
            assert.equal((await read(client, group)).length, 2);
          }
          assert.equal((await client.operator.getStatus({}, AS_OPERATOR)).shardCount, created);
        });
      });
    }
  });

  test("a deployment whose Registry cannot open does not pass its health check, and the reason is named", async () => {
    const seeded = (fill) => ({ CONCLAVE_REGISTRY_SEED: Buffer.alloc(32, fill).toString("base64url") });
    await withState(async (state) => {
      await withDeployment({ state, shards: 1, variables: seeded(1) }, (_, client) => client.registry.getSigner({}));
      const started = withDeployment({ state, shards: 1, variables: seeded(2) }, () => {});
      await assert.rejects(started, /does not serve: .*Registry/);
    });
  });

  test("a configuration with a bad value serves nothing, and its key is named", async () => {
    const variables = { CONCLAVE_KEEPALIVE_INTERVAL_MS: "soon" };
    await assert.rejects(Deployment.start({ variables }), /CONCLAVE_KEEPALIVE_INTERVAL_MS/);
    await assert.rejects(Deployment.start({ variables: { CONCLAVE_NO_SUCH_KEY: "1" } }), /CONCLAVE_NO_SUCH_KEY/);
  });
});
