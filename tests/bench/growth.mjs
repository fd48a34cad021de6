// `cargo xtask bench growth`: measures how long publishes wait during a reshard from one shard to four.
// tests/bench/README.md explains the result rows. `CONCLAVE_BENCH_PARTS` selects among `CASES`, and
// `CONCLAVE_BENCH_SCALE` multiplies their envelope counts.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { setTimeout } from "node:timers/promises";
import { Code } from "@connectrpc/connect";
import { connect } from "../support/clients.mjs";
import { median, RAISED_LIMITS } from "../support/counting/budget.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic, textOf } from "../support/envelopes.mjs";
import { OPERATOR, postCommand, shardReport } from "../support/operator.mjs";
import { DiskWatch } from "./support/disk.mjs";
import { chosenParts, isQuick, reportCount, reportTurns, reportValue } from "./support/figures.mjs";

const SCALE = Number(process.env.CONCLAVE_BENCH_SCALE ?? (isQuick ? 0.02 : 1));
const SHARDS = 4;
const TOPICS = 1_000;
const SEGMENT_ENVELOPES = 1_000;
const GROUPS = Array.from({ length: TOPICS }, groupId);

/** The shard contents to measure with. The first case produces a shard of 1 GB. */
const CASES = {
  gigabyte: { envelopes: 700_000, isArchived: false },
  double: { envelopes: 1_400_000, isArchived: false },
  archived: { envelopes: 300_000, isArchived: true },
};

const PUBLISH_INTERVAL_MS = 50;
const RETRY_MS = 250;
/** The longest that a publish may wait before the benchmark fails. */
const WAIT_MS_MAX = 120_000;
/** The duration of the warm-up, and of the baseline measurement that follows it. */
const BASELINE_MS = isQuick ? 2_000 : 10_000;

/** Opens and yields each shard's database in the folder `state`, one at a time. The runtime must not be running. */
function* openShardFiles(state) {
  for (const file of fs.globSync("**/*.sqlite", { cwd: state })) {
    const database = new DatabaseSync(path.join(state, file));
    try {
      if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'envelope'").get()) yield database;
    } finally {
      database.close();
    }
  }
}

async function withDeployment(state, work) {
  const variables = { ...OPERATOR, ...RAISED_LIMITS };
  const deployment = await Deployment.start({ shards: 1, direct: true, state, variables });
  return work(deployment).finally(() => deployment.stop());
}

/** Publishes one envelope of 1 KiB to each topic. */
async function seed({ url }) {
  const envelope = (group) => groupMessage(group, "x".repeat(1_024));
  for (let done = 0; done < TOPICS; done += 100)
    await connect(url).publish.publish({ envelopes: GROUPS.slice(done, done + 100).map(envelope) });
}

/**
 * Replaces the seeded envelopes with `count` copies, spread round-robin over the topics. Archived copies refer to
 * segments whose data does not exist.
 */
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
    INSERT INTO envelope SELECT number, topic_id, randomblob(length(hash)), server_ns, expiry_ns, 0, epoch, ${body}
      FROM numbers CROSS JOIN seed ON seed.rowid = 1 + number % ${TOPICS};
    UPDATE sequencer SET mark = mark + ${count}`);
  if (isArchived)
    database.exec(`
      INSERT INTO segment SELECT segment, 0, segment, sum(archived_bytes), 1, min(seq), max(seq), NULL
        FROM envelope GROUP BY segment;
      UPDATE archive SET moved_through = ${count}, oldest_ms = NULL, bytes = (SELECT sum(bytes) FROM segment)`);
  database.exec("PRAGMA journal_mode = WAL");
}

/**
 * Measures the baseline: the seconds that SQLite alone takes to copy a quarter of the envelopes into each of three new
 * files.
 */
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

/**
 * Publishes one envelope, retrying until it is acknowledged. Returns its id and text, and the time since the first
 * attempt.
 */
async function publish(client, number) {
  const text = String(number).padEnd(1_024);
  const envelopes = [groupMessage(GROUPS[number % TOPICS], text)];
  const startMs = performance.now();
  for (;;) {
    try {
      const { envelopeMetas } = await client.publish.publish({ envelopes }, { timeoutMs: WAIT_MS_MAX });
      return { id: envelopeMetas[0].cursor.sequenceId, text, startMs, waitMs: performance.now() - startMs };
    } catch (error) {
      if (error.code !== Code.Unavailable || performance.now() - startMs > WAIT_MS_MAX) throw error;
      await setTimeout(RETRY_MS);
    }
  }
}

/**
 * Generates open-loop load: starts publishes at a fixed rate until `signal` aborts, however many are still pending.
 * Returns all their results.
 */
async function publishSteadily(url, signal) {
  const client = connect(url);
  const publishes = [];
  for (let dueMs = performance.now(); !signal.aborted; dueMs += PUBLISH_INTERVAL_MS) {
    await setTimeout(Math.max(dueMs - performance.now(), 0));
    const published = publish(client, publishes.length);
    // Avoid an unhandled rejection. The `Promise.all` below reports the failure.
    published.catch(() => {});
    publishes.push(published);
  }
  return Promise.all(publishes);
}

/**
 * Runs a reshard by repeating the request until it is done, as the CLI does. Returns the time at which each stage began
 * and the last one ended.
 */
async function reshard(url) {
  const moments = { copy: performance.now() };
  for (let answer = {}; answer.stage !== "done"; ) {
    answer = await postCommand(url, "reshard", { shards: SHARDS, id: answer.id });
    if (answer.pausedMs !== undefined) moments.pause ??= performance.now() - answer.pausedMs;
    if (answer.stage === "pruning") moments.pruning ??= performance.now();
  }
  return { ...moments, end: performance.now() };
}

/**
 * Asserts that queries after the sequence id `after` return exactly `publishes`, each with the id that was
 * acknowledged.
 */
async function assertStored(url, after, publishes) {
  const client = connect(url);
  const stored = new Map();
  for (const group of GROUPS.slice(0, publishes.length)) {
    const queries = [{ topic: groupTopic(group), cursor: { sequenceId: BigInt(after) } }];
    const { envelopes } = await client.query.query({ queries, limit: 1_000 });
    for (const envelope of envelopes) stored.set(envelope.meta.cursor.sequenceId, textOf(envelope));
  }
  for (const { id, text } of publishes) assert.ok(stored.get(id) === text, `envelope ${id} is lost`);
  assert.equal(stored.size, publishes.length);
}

/** Reshards a deployment of `count` envelopes while publishes arrive. */
async function reshardUnderTraffic(deployment, count) {
  const { url } = deployment;
  const bytesBefore = (await shardReport(url)).bytes;
  const disk = new DiskWatch(deployment.runtimes()[0].pid);
  const over = new AbortController();
  const resharded = setTimeout(2 * BASELINE_MS)
    .then(() => reshard(url))
    .finally(() => over.abort());
  const both = Promise.all([resharded, publishSteadily(url, over.signal)]);
  const [moments, publishes] = await both.finally(() => disk.stop());
  const bytesWritten = disk.writtenBytes();
  await assertStored(url, count, publishes);
  return { moments, publishes, disk, bytesWritten, bytesBefore, bytesAfter: (await shardReport(url)).bytes };
}

/** Measures and reports one case. Returns the longest wait of a publish, in seconds. */
async function measure(state, count, isArchived) {
  await withDeployment(state, seed);
  let baselineSeconds;
  for (const database of openShardFiles(state)) {
    fill(database, count, isArchived);
    // Flush to disk now, so that these rows are not still being written during the measurement.
    database.exec("PRAGMA synchronous = FULL; UPDATE sequencer SET mark = mark + 1; PRAGMA wal_checkpoint");
    baselineSeconds = copySeconds(database);
  }
  const run = await withDeployment(state, (deployment) => reshardUnderTraffic(deployment, count));
  const { moments, publishes, disk, bytesWritten, bytesBefore, bytesAfter } = run;
  let kept = 0;
  for (const database of openShardFiles(state))
    kept += database.prepare("SELECT count(*) AS rows FROM envelope").get().rows;
  assert.equal(kept, count + publishes.length, "each envelope is on one shard");

  const { copy, pause, pruning, end } = moments;
  const waits = (fromMs, toMs) =>
    publishes.filter(({ startMs }) => fromMs <= startMs && startMs < toMs).map(({ waitMs }) => waitMs);
  const duringReshard = publishes.filter(({ startMs, waitMs }) => startMs + waitMs >= copy);
  const slowest = duringReshard.reduce((one, other) => (other.waitMs > one.waitMs ? other : one));
  const longestSeconds = slowest.waitMs / 1_000;
  const answeredMs = slowest.startMs + slowest.waitMs;
  const stage = answeredMs < pause ? "copy" : slowest.startMs < pruning ? "pause" : "clean-up";
  console.error(
    `The longest wait was in the ${stage}, ${Math.round((slowest.startMs - copy) / 1_000)} s into the reshard.`,
  );
  const medians = [waits(copy - BASELINE_MS, copy), waits(copy, pause)].map(median);
  const what = `with ${count.toLocaleString("en")} ${isArchived ? "archived envelopes" : "envelopes of 1 KiB"}`;
  reportValue(`the longest wait of a publish, ${what}`, longestSeconds, "s", 5);
  reportValue(`the disk's part of that wait, ${what}`, disk.waitedMs(slowest.startMs, answeredMs) / 1_000, "s");
  reportTurns(`a publish during the copy (baseline: before it), ${what}`, [medians], "ms, p50", 2);
  reportTurns(`the copy, ${what}`, [[baselineSeconds, (pause - copy) / 1_000]], "s");
  reportValue(`the disk's part of the copy, ${what}`, disk.waitedMs(copy, pause) / 1_000, "s");
  reportValue(`the pause, ${what}`, (pruning - pause) / 1_000, "s");
  reportValue(`the clean-up, ${what}`, (end - pruning) / 1_000, "s");
  reportCount(`all writes (baseline: the shard's size ${what})`, bytesWritten / 1e6, "MB", {
    baseline: bytesBefore / 1e6,
  });
  reportCount(`the first shard's size afterwards (baseline: its size ${what})`, bytesAfter / 1e6, "MB", {
    // A slower machine receives more publishes during the reshard. Add them to the baseline, so that they do not affect
    // the ratio.
    baseline: (bytesBefore + publishes.length * 1_024) / 1e6,
    goal: 0.4,
    // Use a higher budget at a reduced scale, because a small shard consists mostly of tables that do not shrink.
    budget: SCALE < 1 ? 1 : 0.4,
  });
  return longestSeconds;
}

const longest = {};
for (const name of chosenParts(Object.keys(CASES))) {
  const { envelopes, isArchived } = CASES[name];
  const state = temporaryFolder();
  longest[name] = await measure(state.path, Math.ceil(envelopes * SCALE), isArchived).finally(state.remove);
}
if (longest.gigabyte && longest.double)
  reportTurns("the longest wait with twice the data", [[longest.gigabyte, longest.double]], "s", 1);
