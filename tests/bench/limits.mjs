// `cargo xtask bench limits`: compares an agent's publishes with all limits on and with all limits off.

import { registerAgent } from "../support/agents.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupMessage } from "../support/envelopes.mjs";
import { MEASURES, compare, isQuick } from "./support/figures.mjs";
import { RAISED_LIMITS, addressOf } from "./support/load.mjs";
import * as requests from "./support/requests.mjs";

/** A difference of a few percent shows only over many short turns. */
const TIMING = { turnCount: isQuick ? 9 : 41, turnMs: 200, warmUpMs: isQuick ? 1_000 : 3_000 };

const groups = requests.groups(16);
const deployments = [];

async function side(variables) {
  const deployment = await Deployment.start({ shards: 1, variables, direct: true });
  deployments.push(deployment);
  const { headers } = await registerAgent(deployment.url, "busy");
  const ready = groups.map((group) => requests.publish([groupMessage(group, requests.payload(1024))], headers));
  let sent = 0;
  return {
    ...addressOf(deployment),
    next: () => ready[(sent += 1) % ready.length].take(),
    expect: requests.expectSuccess,
  };
}

try {
  const [off, on] = [await side({ CONCLAVE_LIMITS_ENABLED: false }), await side(RAISED_LIMITS)];
  for (const [inFlight, measure, goal] of [
    [1, MEASURES.latency, 1.03],
    [16, MEASURES.requests, 0.97],
  ]) {
    await compare(`an agent's publish of 1 KiB, ${inFlight} in flight, limits on against off`, {
      ...TIMING,
      measure,
      goal,
      floor: { ...off, inFlight },
      backend: { ...on, inFlight },
    });
  }
} finally {
  await Promise.all(deployments.map((deployment) => deployment.stop()));
}
