// Counts what a timed request costs the shard. These counts have the budgets of the families `publish`, `query` and
// `streams`.

import { reportCount } from "./figures.mjs";
import { Connection } from "./http.mjs";
import { portAndPid, median } from "./load.mjs";
import { expectSuccess } from "./requests.mjs";

/** The median of these leaves out a round in which the shard woke, or its alarm rang. */
const ROUNDS = 9;

const UNITS = {
  events: "calls to the shard",
  statements: "SQL statements",
  loads: "loads",
  transactions: "transactions",
  rowsRead: "rows read",
  rowsWritten: "rows written",
};

/** Runs `work` on a `CountedDeployment`, and reports each count that `budgets` names. */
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

/** As `reportShardCosts`, for the sum of `inFlight` requests that arrive together. `next` returns the bytes of each. */
export async function reportRequestCosts(what, deployment, { next, inFlight = 1 }, budgets) {
  const { port, pid } = portAndPid(deployment);
  const send = async (connection) => {
    expectSuccess(await connection.send(next()).finally(() => connection.close()));
  };
  const work = async () => {
    const connections = await Promise.all(Array.from({ length: inFlight }, () => Connection.open(port)));
    // The runtime must find them all waiting, however slowly this process sends.
    process.kill(pid, "SIGSTOP");
    const answers = connections.map(send);
    process.kill(pid, "SIGCONT");
    await Promise.all(answers);
  };
  await reportShardCosts(what, deployment, work, budgets);
}
