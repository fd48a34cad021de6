// `cargo xtask bench node`: measures the CPU time, bytes and memory that a post costs members running in Node.

import { RAISED_LIMITS } from "../support/counting/budget.mjs";
import { Machine, RUNTIMES } from "../support/machine.mjs";
import { measureBroadcast } from "./node/broadcast.mjs";
import { measureCheckpoints } from "./node/checkpoints.mjs";
import { measureHistory } from "./node/history.mjs";
import { measureLookups } from "./node/lookups.mjs";
import { measureMissedPosts } from "./node/missed.mjs";
import { measurePosts } from "./node/posts.mjs";
import { measureSizes } from "./node/sizes.mjs";
import { chosenParts } from "./support/figures.mjs";

const PARTS = {
  posts: measurePosts,
  checkpoints: measureCheckpoints,
  sizes: measureSizes,
  missed: measureMissedPosts,
  broadcast: measureBroadcast,
  history: measureHistory,
  lookups: measureLookups,
};

const machine = new Machine(RUNTIMES.Node);
await machine.start(RAISED_LIMITS);
try {
  for (const name of chosenParts(Object.keys(PARTS))) {
    await PARTS[name](machine);
    await machine.stopChildren();
  }
} finally {
  await machine.stop();
}
