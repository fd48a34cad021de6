// Tests that old envelope bodies move to archive objects or to R2 in the real runtime, and that reads and backups still
// find them. The archiving rules themselves are tested in tests/sim.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { emulatorUrl, startEmulator } from "../support/emulator.mjs";
import { groupId, groupMessage, groupTopic, textOf } from "../support/envelopes.mjs";
import { OPERATOR, operate, shardReport } from "../support/operator.mjs";
import { until } from "../support/until.mjs";

const variables = {
  ...OPERATOR,
  CONCLAVE_IDENTIFIER: "archive",
  CONCLAVE_SHARDS: "1",
  CONCLAVE_ALLOW_ANONYMOUS: "true",
  CONCLAVE_ARCHIVE_AFTER_SECONDS: "1",
};
const BUCKET = { ConclaveArchive: { type: "r2", name: "archive" } };

describe("the archive", () => {
  const folder = temporaryFolder();
  const groups = [0, 1].map(() => ({ id: groupId(), texts: [] }));
  let emulator;
  let url;

  async function start(bindings) {
    await emulator?.dispose();
    emulator = startEmulator({ variables, state: `${folder.path}/state`, bindings });
    url = await emulatorUrl(emulator);
  }
  after(async () => {
    await emulator?.dispose();
    folder.remove();
  });

  const keys = async () => (await (await emulator.getR2Bucket("ConclaveArchive")).list()).objects.map(({ key }) => key);

  /**
   * Publishes more than one archive segment's worth of envelopes, and waits until their bodies have moved out of the
   * shard.
   */
  async function publishAndMove() {
    const envelopes = Array.from({ length: 30 }, (_, number) => {
      const { id, texts } = groups[number % 2];
      texts.push(randomBytes(25_000).toString("hex"));
      return groupMessage(id, texts.at(-1));
    });
    await connect(url).publish.publish({ envelopes });
    await until("the bodies to move", async () => (await shardReport(url)).bytes < 200_000);
  }

  async function assertReadable() {
    const client = connect(url);
    for (const { id, texts } of groups) {
      const topic = groupTopic(id);
      assert.deepEqual((await client.query.query({ queries: [{ topic }] })).envelopes.map(textOf), texts);
      assert.deepEqual(
        (await client.query.queryNewest({ topics: [topic], includeFullEnvelope: true })).results.map(textOf),
        texts.slice(-1),
      );
      const streamed = [];
      const leave = new AbortController();
      for await (const { response } of client.subscription.subscribeStatic(
        { topics: [{ topic }] },
        { signal: leave.signal },
      )) {
        if (response.case === "messages") streamed.push(...response.value.envelopes.map(textOf));
        if (streamed.length >= texts.length) break;
      }
      leave.abort();
      assert.deepEqual(streamed, texts);
    }
  }

  // API-240, API-254
  test("without an R2 bucket, old envelopes move to archive objects and the metrics report their size", async () => {
    await start();
    await publishAndMove();
    await assertReadable();
    const metrics = await fetch(`${url}/metrics`, {
      headers: { authorization: `Bearer ${OPERATOR.CONCLAVE_OPERATOR_TOKEN}` },
    });
    assert.match(await metrics.text(), /^conclave_archive_bytes{shard="0"} 15\d{5}$/m);
  });

  // API-240, API-254
  test("binding an R2 bucket later sends new segments there and keeps old ones readable", async () => {
    await start(BUCKET);
    await publishAndMove();
    assert.equal((await keys()).length, 2);
    await assertReadable();
  });

  test("archived envelopes are still readable after a backup and restore", async () => {
    const backup = `${folder.path}/backup`;
    await operate(url, "backup", backup);
    await operate(url, "restore", backup);
    await assertReadable();
    assert.deepEqual((await operate(url, "status")).warnings, []);
  });
});
