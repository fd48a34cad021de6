// `cargo xtask bench shards`: counts the calls, rows and connections needed with 16 shards, using one shard as the
// baseline. It measures no times, because local workerd runs all shards on one thread.

import { createHash } from "node:crypto";
import { connect } from "../support/clients.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { Relay } from "../support/relay.mjs";
import { CountedDeployment } from "./support/counted_deployment.mjs";
import { checkCount, reportCount } from "./support/figures.mjs";
import { RAISED_LIMITS } from "./support/load.mjs";
import { FOUR, Members } from "./support/members.mjs";

const POSTS = 20;
const COMMITS = 40;
const WELCOMES = 8;

/** All 20 groups that consist of the author and three of six other members. The first group is `FOUR`. */
const GROUPS = combinations([...FOUR.slice(1), "erin", "frank", "grace"], 3).map((others) => [FOUR[0], ...others]);

function combinations(items, size) {
  if (size === 0) return [[]];
  return items.flatMap((item, at) => combinations(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]));
}

/**
 * Builds a publish request with a commit and its Welcomes. The topics depend only on `number`, so every run hits the
 * same shards.
 */
function buildCommit(number, text) {
  const id = (index) => createHash("sha256").update(`${number} ${index}`).digest();
  const welcomes = Array.from({ length: WELCOMES }, (_, index) => envelopes.welcome(id(index), text));
  return { envelopes: [envelopes.commit(id("group").subarray(0, 16), text), ...welcomes] };
}

async function countCommits(deployment) {
  const relay = await Relay.start(deployment.url);
  const client = connect(relay.url);
  const publishAll = async (text) => {
    for (let number = 0; number < COMMITS; number += 1) await client.publish.publish(buildCommit(number, text));
  };
  try {
    // Publish once without counting, to create the shards and the topics.
    await publishAll("first");
    relay.events = [];
    return { ...(await deployment.count(() => publishAll("second"))), clients: { connections: relay.usedConnections } };
  } finally {
    relay.stop();
  }
}

async function countWithShards(shards) {
  const deployment = await CountedDeployment.start({ shards, direct: true, variables: RAISED_LIMITS });
  try {
    const ofMembers = await Members.on(deployment, async (members) => {
      const posts = await members.countPosts(POSTS);
      for (const names of GROUPS.slice(1)) await members.begin(names);
      return { posts, start: await members.countStart() };
    });
    return { ...ofMembers, commits: await countCommits(deployment) };
  } finally {
    await deployment.stop();
  }
}

const one = await countWithShards(1);
const sixteen = await countWithShards(16);

/**
 * Reports the count that `pick` selects from the 16-shard run, relative to the one-shard run. `budget` limits the
 * ratio. `oneShardMax` limits the baseline, because the ratio would not change if both counts grew together.
 */
function compare(what, unit, pick, { oneShardMax, budget }) {
  checkCount(`${what}, on one shard`, pick(one), unit, { budget: oneShardMax });
  reportCount(what, pick(sixteen), unit, { baseline: pick(one), budget });
}

/**
 * Reports the number of calls to the Sequencer. The row has no baseline, because a single-shard deployment has no
 * Sequencer.
 */
const reportSequencer = (what, calls, budget) => reportCount(what, calls, "calls to the Sequencer", { budget });

/** Counts the calls to shards. A message on a stream's connection counts as a call, because it does the same work. */
const shardCalls = ({ shards }) => shards.calls + shards.messages;
const rows = ({ shards, sequencer }) => shards.rowsWritten + sequencer.rowsWritten;
const webSockets = ({ clients }) => clients.calls.filter((call) => call === "GET Subscribe").length;
const ONLY_ONE = { oneShardMax: 1, budget: 1 };

const POST = "a post among 4";
compare(POST, "rows written", ({ posts }) => rows(posts) / POSTS, { oneShardMax: 32, budget: 1.05 });
compare(POST, "calls to shards", ({ posts }) => shardCalls(posts) / POSTS, { oneShardMax: 9.9, budget: 1.1 });
// The number of publishes that share a batch depends on timing, so the budget allows one batch per publish.
reportSequencer(POST, sixteen.posts.sequencer.calls / POSTS, 9.9);
compare(POST, "connections of a client", ({ posts }) => posts.clients.connections / FOUR.length, ONLY_ONE);

const COMMIT = `an XMTP commit with ${WELCOMES} Welcomes`;
compare(COMMIT, "rows written", ({ commits }) => rows(commits) / COMMITS, { oneShardMax: 27.5, budget: 1.7 });
compare(COMMIT, "calls to shards", ({ commits }) => shardCalls(commits) / COMMITS, { oneShardMax: 1, budget: 13.9 });
reportSequencer(COMMIT, sixteen.commits.sequencer.calls / COMMITS, 1);
compare(COMMIT, "connections of a client", ({ commits }) => commits.clients.connections, ONLY_ONE);

const START = `a start with ${GROUPS.length} conversations`;
compare(START, "WebSocket connections of a client", ({ start }) => webSockets(start), ONLY_ONE);
compare(START, "connections to shards", ({ start }) => start.shards.connections, { oneShardMax: 1, budget: 16 });
reportSequencer(START, sixteen.start.sequencer.calls, 2);
