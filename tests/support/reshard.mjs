// Reshards test deployments, so that the contract's tests also run on one that has grown.

import assert from "node:assert/strict";
import { Deployment } from "./deployment.mjs";
import { History, check } from "./history/history.mjs";
import { Workload } from "./history/workload.mjs";
import { OPERATOR, operate, postCommand, shardReport } from "./operator.mjs";
import { chooseSeed } from "./random.mjs";
import { until } from "./until.mjs";

/**
 * Does one part of a reshard, as a command that then dies.
 * @param {string} url @param {number} shards
 */
export const reshardOnce = (url, shards) => postCommand(url, "reshard", { shards });

/**
 * Runs `grow` under load, and asserts that the load has seen no promise of the contract broken.
 * @param {string} url @param {(history: History) => Promise<void>} grow
 */
export async function underLoad(url, grow) {
  const history = new History();
  await new Workload(url, history, chooseSeed(1)).run(grow(history));
  assert.deepEqual(check(history), []);
}

/**
 * Starts a deployment with one shard. If `shards` is 16, it then goes to 4 and to 16 under load, and is killed in the first pause.
 * @param {1 | 16} shards @param {Record<string, string>} [variables]
 */
export async function startGrown(shards, variables = {}) {
  const deployment = await Deployment.start({ shards: 1, variables: { ...OPERATOR, ...variables } });
  if (shards === 1) return deployment;
  const { url } = deployment;
  try {
    await underLoad(url, async (history) => {
      await history.after(40);
      assert.equal((await reshardOnce(url, 4)).stage, "copying");
      await deployment.killRuntime();
      await until("the runtime to answer", () => shardReport(url));
      for (const count of [4, shards]) await operate(url, "reshard", String(count));
    });
    return deployment;
  } catch (error) {
    await deployment.stop();
    throw error;
  }
}
