// Counts the work that a shard does for a benchmarked request. The budgets of the `publish`, `query` and `streams`
// benchmarks apply to these counts.

import { reportCount } from "./figures.mjs";
import { Connection } from "./http.mjs";
import { portAndPid, median } from "./load.mjs";
import { expectSuccess } from "./requests.mjs";

/**
 * The number of rounds to measure. Taking the median discards a round in which the shard woke up or its alarm fired.
 */
const ROUNDS = 9;

const UNITS = {
  events: "calls to the shard",
  statements: "SQL statements",
  loads: "loads",
  transactions: "transactions",
  rowsRead: "rows read",
  rowsWritten: "rows written",
};

/** Runs `work` repeatedly on a `CountedDeployment`, and reports the median of each count listed in `budgets`. */
export async function reportShardCosts(what, deployment, work, budgets) {
  const rounds = [];
  while (rounds.length < ROUNDS) rounds.push((await deployment.count(work)).shards);
  for (const [name, budget] of Object.entries(budgets)) {
    const count = median(rounds.map((round) => round[name]));
    if (count === 0)
      throw new Error(`the probe sees no ${UNITS[name]} for ${what}, so their budget could not be exceeded`);
    reportCount(what, count, UNITS[name], { budget });
  }
}

/**
 * Like `reportShardCosts`, but reports the total for `inFlight` requests that arrive simultaneously. `next` returns the
 * bytes of each request.
 */
export async function reportRequestCosts(what, deployment, { next, inFlight = 1 }, budgets) {
  const { port, pid } = portAndPid(deployment);
  const send = async (connection) => {
    expectSuccess(await connection.send(next()).finally(() => connection.close()));
  };
  const work = async () => {
    const connections = await Promise.all(Array.from({ length: inFlight }, () => Connection.open(port)));
    // Pause the runtime while sending, so that it sees all requests at once however slowly this process sends them.
    process.kill(pid, "SIGSTOP");
    const answers = connections.map(send);
    process.kill(pid, "SIGCONT");
    await Promise.all(answers);
  };
  await reportShardCosts(what, deployment, work, budgets);
}
