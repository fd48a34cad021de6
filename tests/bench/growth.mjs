// `cargo xtask bench growth`: how long `conclave operate reshard 4` pauses a deployment of one shard. docs/benchmarks.md explains
// the rows. `CONCLAVE_BENCH_SCALE` multiplies the numbers of envelopes.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";
import { OPERATOR, operate, shardReport } from "../support/operator.mjs";
import { isQuick, reportTurns, reportValue } from "./support/figures.mjs";
import { RAISED_LIMITS } from "./support/load.mjs";

const SCALE = Number(process.env.CONCLAVE_BENCH_SCALE ?? (isQuick ? 0.02 : 1));
const SHARDS = 4;
const TOPICS = 1_000;
const SEGMENT_ENVELOPES = 1_000;

/** The shards' files in `state`, each opened in turn. The runtime must not be running. */
function* shardsIn(state) {
  for (const file of fs.globSync("**/*.sqlite", { cwd: state })) {
    const database = new DatabaseSync(path.join(state, file));
    try {
      if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'envelope'").get()) yield database;
    } finally {
      database.close();
    }
  }
}

async function running(state, work) {
  const variables = { ...OPERATOR, ...RAISED_LIMITS };
  const deployment = await Deployment.start({ shards: 1, direct: true, state, variables });
  await work(deployment.url).finally(() => deployment.stop());
}

/** Publishes one envelope of 1 KiB to each topic. */
async function seed(url) {
  const envelope = () => groupMessage(groupId(), "x".repeat(1_024));
  for (let done = 0; done < TOPICS; done += 100)
    await connect(url).publish.publish({ envelopes: Array.from({ length: 100 }, envelope) });
}

/** Replaces the envelopes with `count` copies, whose topics take turns. Archived copies point to segments that have no bytes. */
function fill(database, count, isArchived) {
  const segment = `1 + (number - 1) / ${SEGMENT_ENVELOPES}`;
  const body = isArchived
    ? `x'', ${segment}, number % ${SEGMENT_ENVELOPES} * length(body), length(body)`
    : "body, NULL, NULL, NULL";
  database.exec(`
    PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -500000;
    CREATE TEMP TABLE seed AS SELECT * FROM envelope;
    DELETE FROM envelope;
    WITH RECURSIVE numbers (number) AS (SELECT 1 UNION ALL SELECT number + 1 FROM numbers WHERE number < ${count})
    INSERT INTO envelope SELECT number, topic_id, randomblob(length(hash)), server_ns, expiry_ns, 0, ${body}
      FROM numbers CROSS JOIN seed ON seed.rowid = 1 + number % ${TOPICS};
    UPDATE sequencer SET mark = mark + ${count}`);
  if (isArchived)
    database.exec(`
      INSERT INTO segment SELECT segment, 0, segment, sum(archived_bytes), 1, min(seq), max(seq), NULL
        FROM envelope GROUP BY segment;
      UPDATE archive SET moved_through = ${count}, oldest_ms = NULL, bytes = (SELECT sum(bytes) FROM segment)`);
  database.exec("PRAGMA journal_mode = WAL");
}

/** The baseline. Returns the seconds that SQLite alone takes to copy a quarter of the envelopes into each of three new files. */
function copySeconds(database) {
  const schema = database.prepare("SELECT sql FROM sqlite_schema WHERE tbl_name = 'envelope' AND type != 'trigger'");
  const folder = temporaryFolder();
  const startMs = performance.now();
  try {
    for (let shard = 1; shard < SHARDS; shard += 1) {
      database.exec(`ATTACH '${folder.path}/${shard}' AS child; PRAGMA child.cache_size = -500000`);
      for (const { sql } of schema.all()) database.exec(sql.replace(" envelope", " child.envelope"));
      database.exec(`INSERT INTO child.envelope SELECT * FROM main.envelope WHERE topic_id % ${SHARDS} = ${shard}`);
      database.exec("DETACH child");
    }
    return (performance.now() - startMs) / 1_000;
  } finally {
    folder.remove();
  }
}

async function measure(state, count, isArchived) {
  await running(state, seed);
  let baselineSeconds;
  for (const database of shardsIn(state)) {
    fill(database, count, isArchived);
    // Otherwise the disk would still be writing these rows during the measurement.
    database.exec("PRAGMA synchronous = FULL; UPDATE sequencer SET mark = mark + 1; PRAGMA wal_checkpoint");
    baselineSeconds = copySeconds(database);
  }
  await running(state, async (url) => {
    const megabytes = async () => (await shardReport(url)).bytes / 1e6;
    const before = await megabytes();
    const startMs = performance.now();
    const { pausedMs } = await operate(url, "reshard", String(SHARDS));
    const cleanUpMs = performance.now() - startMs - pausedMs;
    const what = `${count.toLocaleString("en")} ${isArchived ? "archived envelopes" : "envelopes of 1 KiB"}`;
    reportTurns(`the pause, with ${what}`, [[baselineSeconds, pausedMs / 1_000]], "s");
    reportValue(`the clean-up, with ${what}`, cleanUpMs / 1_000, "s");
    reportTurns(
      `the first shard's size afterwards (baseline: its size with ${what})`,
      [[before, await megabytes()]],
      "MB",
      0.4,
    );
  });
  let kept = 0;
  for (const database of shardsIn(state)) kept += database.prepare("SELECT count(*) AS rows FROM envelope").get().rows;
  assert.equal(kept, count, "each envelope is on one shard");
}

// The first makes a shard of 1 GB.
for (const [count, isArchived] of [
  [700_000, false],
  [300_000, true],
]) {
  const state = temporaryFolder();
  await measure(state.path, Math.ceil(count * SCALE), isArchived).finally(state.remove);
}
