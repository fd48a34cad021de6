// `cargo xtask bench archive`: measures what an archived envelope leaves in its shard, and how fast bodies move. The
// floor of each row is what 50,000 posts a day need.

import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";
import { OPERATOR, shardReport } from "../support/operator.mjs";
import { until } from "../support/until.mjs";
import { isQuick, report } from "./support/figures.mjs";
import { RAISED_LIMITS } from "./support/load.mjs";

const POSTS = isQuick ? 200 : 1_000;
const ENVELOPES_A_POST = 10;
const BODY_BYTES = Math.round((18 * 1024) / ENVELOPES_A_POST);
const ENVELOPES_A_DAY = 50_000 * ENVELOPES_A_POST;
const envelopeCount = POSTS * ENVELOPES_A_POST;

const state = temporaryFolder();

/** Runs `work` on a deployment with the shared state folder. */
async function withDeployment(variables, work) {
  const deployment = await Deployment.start({
    shards: 1,
    state: state.path,
    direct: true,
    variables: { ...RAISED_LIMITS, ...OPERATOR, ...variables },
  });
  try {
    return await work(deployment.url);
  } finally {
    await deployment.stop();
  }
}

try {
  // Nothing is old enough to move yet, so the second part measures moving alone.
  const emptyBytes = await withDeployment({}, async (url) => {
    const [{ bytes }, client, groups] = [await shardReport(url), connect(url), Array.from({ length: 50 }, groupId)];
    for (let post = 0; post < POSTS; post += 1) {
      const envelopes = Array.from({ length: ENVELOPES_A_POST }, (_, number) =>
        groupMessage(groups[post % groups.length], `${post} ${number}`.padEnd(BODY_BYTES)),
      );
      await client.publish.publish({ envelopes });
    }
    return bytes;
  });
  await withDeployment({ CONCLAVE_ARCHIVE_AFTER_SECONDS: "1" }, async (url) => {
    const began = performance.now();
    const { bytes } = await until(
      "all bodies to move",
      async () => {
        const shard = await shardReport(url);
        return !shard.archive.hasWaitingBodies && shard;
      },
      120_000,
    );
    const row = (what, unit, floor, backend, isMoreBetter) =>
      report({ what, unit, floor, backend, ratio: backend / floor, goal: 1, digits: 0, isMoreBetter });
    row(
      "moving to archive objects",
      "envelopes/s",
      ENVELOPES_A_DAY / 86_400,
      (1_000 * envelopeCount) / (performance.now() - began),
      true,
    );
    row(
      "left in the shard, with indexes",
      "bytes an envelope",
      10e9 / (90 * ENVELOPES_A_DAY),
      (bytes - emptyBytes) / envelopeCount,
      false,
    );
  });
} finally {
  state.remove();
}
