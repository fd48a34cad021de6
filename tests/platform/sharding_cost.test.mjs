// Enforces the budgets for the calls, rows and connections of a post, an XMTP commit and a start, with one shard and
// with 16. A single shard needs no Sequencer.

import { createHash } from "node:crypto";
import { before, describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { assertWithinBudgets, RAISED_LIMITS, WITHOUT_PINGS } from "../support/counting/budget.mjs";
import { CountedDeployment } from "../support/counting/counted_deployment.mjs";
import { FOUR, Members } from "../support/counting/members.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { Relay } from "../support/relay.mjs";

const POSTS = 6;
const COMMITS = 40;
const WELCOMES = 8;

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

async function countWithShards(shards, conversations) {
  const variables = { ...RAISED_LIMITS, ...WITHOUT_PINGS };
  const deployment = await CountedDeployment.start({ shards, direct: true, variables });
  try {
    const ofMembers = await Members.on(deployment, async (members) => {
      const posts = await members.countPosts(POSTS);
      return { posts, start: await members.countStart(conversations) };
    });
    return { ...ofMembers, commits: await countCommits(deployment) };
  } finally {
    await deployment.stop();
  }
}

/** Counts the calls to shards. A message on a stream's connection counts as a call, because it does the same work. */
const shardCalls = ({ shards }) => shards.calls + shards.messages;
const rows = ({ shards, sequencer }) => shards.rowsWritten + sequencer.rowsWritten;
const sequencerCalls = ({ sequencer }) => sequencer.calls;
const connections = ({ clients }) => clients.connections;

describe("the cost of sharding", () => {
  let one;
  let sixteen;
  before(async () => {
    // A start needs more conversations than there are shards to show that they share connections.
    one = await countWithShards(1, 3);
    sixteen = await countWithShards(16, 20);
  });

  /**
   * Checks the count that `pick` selects. `oneShard` limits it with one shard, and `ratio` limits how many times larger
   * it is with 16.
   */
  function compare(t, what, pick, { oneShard, ratio }) {
    const names = [`${what} with one shard`, `${what} with 16 shards, as a ratio`];
    const counts = { [names[0]]: pick(one), [names[1]]: pick(sixteen) / pick(one) };
    assertWithinBudgets(t, counts, { [names[0]]: oneShard, [names[1]]: ratio });
  }
  const checkSequencer = (t, calls, budget) =>
    assertWithinBudgets(t, { sequencerCalls: calls }, { sequencerCalls: budget });
  const ONLY_ONE = { oneShard: 1, ratio: 1 };

  test("a post among four uses one shard, and one connection for each member", (t) => {
    const perPost = (count) => (run) => run.posts.reduce((sum, post) => sum + count(post), 0) / POSTS;
    compare(t, "rows written", perPost(rows), { oneShard: 32, ratio: 1.05 });
    compare(t, "calls to shards", perPost(shardCalls), { oneShard: 9.9, ratio: 1.1 });
    // The number of publishes that share a batch depends on timing, so the budget allows one batch per publish.
    checkSequencer(t, perPost(sequencerCalls)(sixteen), 9.9);
    compare(t, "a client's connections", (run) => perPost(connections)(run) / FOUR.length, ONLY_ONE);
  });

  // The nine topics are on about seven shards, and in a two-phase commit one of them calls each of the others twice.
  test("an XMTP commit with 8 Welcomes calls the Sequencer once, and each other shard twice", (t) => {
    compare(t, "rows written", ({ commits }) => rows(commits) / COMMITS, { oneShard: 27.5, ratio: 1.7 });
    compare(t, "calls to shards", ({ commits }) => shardCalls(commits) / COMMITS, { oneShard: 1, ratio: 13.9 });
    checkSequencer(t, sequencerCalls(sixteen.commits) / COMMITS, 1);
    compare(t, "a client's connections", ({ commits }) => connections(commits), ONLY_ONE);
  });

  test("a start opens one WebSocket, and at most one connection to each shard", (t) => {
    const webSockets = ({ start }) => start.clients.calls.filter((call) => call === "GET Subscribe").length;
    compare(t, "a client's WebSockets", webSockets, ONLY_ONE);
    compare(t, "connections to shards", ({ start }) => start.shards.connections, { oneShard: 1, ratio: 16 });
    checkSequencer(t, sequencerCalls(sixteen.start), 2);
  });
});
