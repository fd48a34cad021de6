// Records the requests of clients and the answers they got. Each event has its own moment, a number from one counter.
// The checkers of tests/sim judge the recording; tests/sim/src/backend/recorded.rs reads it.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const SIM = fileURLToPath(new URL("../../../target/debug/conclave-sim", import.meta.url));

const hex = (bytes) => Buffer.from(bytes).toString("hex");

/** Extracts the fields of an EnvelopeMeta that checkers need. */
export function plainMeta(meta) {
  return {
    id: meta.cursor.sequenceId,
    topic: hex(meta.topic.topic),
    hash: hex(meta.messageHash.hash.value),
    serverNs: meta.serverNs,
    expiryNs: meta.expiryNs,
    isCommitOrProposal: meta.isCommitOrProposal,
  };
}

/** Returns an envelope's identity: its topic and hash. */
export function keyOf({ topic, hash }) {
  return [topic, hash];
}

export class History {
  #moment = 0;
  #alarms = [];

  /** `{ keys, attempts: [{ invoked, returned?, metas? }] }`: the same bytes, sent as often as there are attempts. */
  publishes = [];
  /** `{ invoked, returned, positions: [[topic, after]], limit, metas, hasMore }`, those that were answered. */
  queries = [];
  /** `{ positions: [[topic, after]], targets, frames: [{ moment, metas }] }`, one a connection. */
  streams = [];
  /** `{ invoked, returned, boundary?, lastAllocated }` */
  statuses = [];
  /** The final log of each topic. */
  logs = new Map();

  /** The next moment. */
  tick() {
    this.#moment += 1;
    while (this.#alarms[0]?.at <= this.#moment) this.#alarms.shift().ring();
    return this.#moment;
  }

  /** Resolves `events` events from now. */
  after(events) {
    return new Promise((ring) => {
      this.#alarms.push({ at: this.#moment + events, ring });
      this.#alarms.sort((one, other) => one.at - other.at);
    });
  }
}

/** Runs every checker. Returns the violations, each as "checker: what it found". */
export function check({ publishes, queries, streams, statuses, logs }) {
  const input = JSON.stringify(
    {
      publishes: publishes.map(({ keys, attempts }) => ({ keys, attempts })),
      queries,
      streams,
      statuses,
      logs: [...logs],
    },
    (_, value) => (typeof value === "bigint" ? JSON.rawJSON(`${value}`) : value),
  );
  const { error, status, stdout, stderr } = spawnSync(SIM, ["check-history"], {
    input,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  assert.ifError(error);
  const violations = stdout.split("\n").filter(Boolean);
  assert.equal(status, violations.length > 0 ? 1 : 0, `the checkers did not finish: ${stderr}`);
  return violations;
}
