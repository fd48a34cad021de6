// Enforces the budgets for one shard's work per publish, query and delivery. `events` are the calls and messages that
// reach the shard. Rows are counted as Cloudflare bills them, including index rows. Envelopes are 1 KiB.

import { after, before, describe, test } from "node:test";
import { assertWithinBudgets, median, WITHOUT_PINGS } from "../support/counting/budget.mjs";
import { CountedDeployment } from "../support/counting/counted_deployment.mjs";
import { Connection } from "../support/counting/http.mjs";
import * as requests from "../support/counting/requests.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { scaled } from "../support/scale.mjs";

/**
 * Raises the storage budgets so that the row counts are exact. With the default budgets, usage tracking writes an extra
 * row at random, about once per 650 small envelopes.
 */
const variables = { CONCLAVE_LIMITS_FACTOR: "1000000", ...WITHOUT_PINGS };
/** The number of rounds to count. Their median ignores a round that creates a topic or includes an alarm. */
const ROUNDS = 5;
const PAGE = 1_000;

const text = requests.payload(1_024);

/** Returns a function that builds a publish of `count` new messages to `group`. */
function publishes(count, group = envelopes.groupId()) {
  const template = requests.publish(Array.from({ length: count }, () => envelopes.groupMessage(group, text)));
  return () => template.take();
}

describe("a shard's work", () => {
  let deployment;
  let port;
  before(async () => {
    deployment = await CountedDeployment.start({ shards: 1, variables, direct: true });
    port = Number(new URL(deployment.url).port);
  });
  after(() => deployment?.stop());

  /** Runs `work` repeatedly, and returns the median of each of the shard's counts. */
  async function costOf(work) {
    const rounds = [];
    while (rounds.length < ROUNDS) rounds.push((await deployment.count(work)).shards);
    return Object.fromEntries(Object.keys(rounds[0]).map((name) => [name, median(rounds.map((one) => one[name]))]));
  }

  /** Returns the total cost of `inFlight` requests that arrive simultaneously. `next` builds each request. */
  function costOfRequests(next, inFlight = 1) {
    const [{ pid }] = deployment.runtimes();
    return costOf(async () => {
      const connections = await Promise.all(Array.from({ length: inFlight }, () => Connection.open(port)));
      const ready = connections.map(() => next());
      // Pause the runtime while sending, so that it sees all requests at once however slowly this process sends them.
      process.kill(pid, "SIGSTOP");
      const answers = connections.map((connection, at) => connection.send(ready[at]).finally(() => connection.close()));
      process.kill(pid, "SIGCONT");
      for (const answer of await Promise.all(answers)) requests.expectSuccess(answer);
    });
  }

  test("a publish of one envelope takes one call and writes three rows, and a duplicate writes none", async (t) => {
    const next = publishes(1);
    assertWithinBudgets(t, await costOfRequests(next), { events: 1, statements: 2, rowsRead: 2, rowsWritten: 3 });
    const duplicate = next();
    assertWithinBudgets(t, await costOfRequests(() => duplicate), { rowsWritten: 0 });
  });

  test("64 simultaneous publishes share their transactions", async (t) => {
    // The runtime decides how many publishes reach the shard in one event loop turn, so the budget for transactions
    // includes some slack.
    assertWithinBudgets(t, await costOfRequests(publishes(1), 64), { transactions: 4, rowsWritten: 192 });
  });

  test("a publish of 100 envelopes takes one transaction", async (t) => {
    const budgets = { transactions: 1, statements: 101, rowsWritten: 300 };
    assertWithinBudgets(t, await costOfRequests(publishes(100)), budgets);
  });

  test("adding 8 members to an XMTP group takes one call", async (t) => {
    const welcomes = Array.from({ length: 8 }, () => envelopes.welcome(envelopes.installationKey(), text));
    const template = requests.publish([envelopes.commit(envelopes.groupId(), text), ...welcomes]);
    assertWithinBudgets(t, await costOfRequests(() => template.take()), { events: 1, rowsWritten: 27 });
  });

  test("a page of 1,000 envelopes is loaded once and writes nothing, even if four are read at once", async (t) => {
    const groups = requests.groups(1);
    await requests.fill(port, groups, PAGE, text);
    const page = requests.query(groups, PAGE);
    const kib = (await requests.responseBytes(port, page)) / 1_024;
    const budgets = { kib: 1_136, events: 1, statements: 2, rowsRead: 2_003, rowsWritten: 0 };
    assertWithinBudgets(t, { kib, ...(await costOfRequests(() => page)) }, budgets);
    assertWithinBudgets(t, await costOfRequests(() => page, 4), { loads: 4, events: 8 });
  });

  test("a query of 100 topics for one envelope reads only a few rows", async (t) => {
    const groups = requests.groups(100);
    await requests.fill(port, groups, PAGE, text);
    const query = requests.query(groups, 1);
    assertWithinBudgets(t, await costOfRequests(() => query), { events: 1, statements: 2, rowsRead: 5 });
  });

  for (const count of [1, scaled(200)])
    test(`delivering an envelope takes one call (streams: ${count})`, async (t) => {
      const group = envelopes.groupId();
      const next = publishes(1, group);
      const streams = [];
      t.after(() => streams.forEach((stream) => stream.close()));
      while (streams.length < count) streams.push(await requests.subscribe(port, [group]));
      const receivedBytes = () => streams.reduce((sum, { bytes }) => sum + bytes, 0);
      const bytesBefore = receivedBytes();
      const cost = await costOf(() =>
        Promise.all([...streams.map((stream) => stream.reach(stream.count + 1)), requests.responseBytes(port, next())]),
      );
      const bytesPerStream = (receivedBytes() - bytesBefore) / ROUNDS / count;
      assertWithinBudgets(t, { bytesPerStream, ...cost }, { events: 1, statements: 3, bytesPerStream: 1_177 });
    });
});
