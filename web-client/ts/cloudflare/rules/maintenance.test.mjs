// Tests when an `AgentObject` runs its maintenance.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  stateAfterSlice,
  stateBeforeSlice,
  NEVER_MAINTAINED,
  nextMaintenanceSlice,
  maintenanceDueAt,
} from "./maintenance.ts";

const DAY_MS = 86_400_000;
const START = 20_000 * DAY_MS + 1_000;

/** A fake agent whose maintenance jobs each take two time slices. */
class Agent {
  now = START;
  round = 1;
  state = NEVER_MAINTAINED;

  /** Runs the slices that are due, and returns their names. */
  run(most = Infinity) {
    const names = [];
    for (let slice; names.length < most && (slice = nextMaintenanceSlice(this.state, this.round, this.now)); ) {
      names.push(`${slice.job} ${slice.after}`.trim());
      this.state = stateAfterSlice(this.state, slice, slice.after ? undefined : "m", this.round, this.now);
    }
    return names;
  }

  sleep() {
    this.now = maintenanceDueAt(this.state, this.round);
    return this;
  }
}

test("maintenance runs the sweep job daily and the scrub job after every seventh sweep", () => {
  const agent = new Agent();
  assert.deepEqual(agent.run(), ["sweep", "sweep m", "scrub", "scrub m"]);
  const slices = Array.from({ length: 7 }, () => agent.sleep().run().length);
  assert.deepEqual([slices, agent.now], [[2, 2, 2, 2, 2, 2, 4], START + 7 * DAY_MS]);
});

test("a new subscription round restarts the sweep at once, and an interrupted scrub then resumes", () => {
  const agent = new Agent();
  agent.run(3);
  agent.round = 2;
  assert.deepEqual(agent.run(1), ["sweep"]);
  agent.round = 3;
  assert.deepEqual(agent.run(), ["sweep", "sweep m", "scrub m"]);
});

test("an interrupted maintenance slice is retried after ten minutes", () => {
  const agent = new Agent();
  agent.run(1);
  agent.state = stateBeforeSlice(agent.state, agent.now);
  assert.deepEqual([agent.run(), agent.sleep().run(1), agent.now], [[], ["sweep m"], START + 600_000]);
});
