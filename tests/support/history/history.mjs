// Records the requests of clients and the answers they got. Each event has its own moment, a number from one counter.
// The checkers of tests/sim judge the recording; tests/sim/src/backend/recorded.rs reads it.

/** @import { EnvelopeMeta } from "../messages.js" */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

/** @typedef {ReturnType<typeof plainMeta>} Meta */
/** @typedef {[topic: string, after: bigint][]} Positions */
/** @typedef {{ invoked: number, returned?: number, metas?: Meta[] }} Attempt */
/** @typedef {{ keys: string[][], attempts: Attempt[] }} Publish The same bytes, sent once for each attempt. */
/**
 * A query that was answered.
 * @typedef {{
 *   invoked: number, returned: number, positions: Positions, limit: number, metas: Meta[], hasMore: boolean,
 * }} Query
 */
/**
 * One connection of a stream.
 * @typedef {{ positions: Positions, targets: bigint[], frames: { moment: number, metas: Meta[] }[] }} Stream
 */
/** @typedef {{ invoked: number, returned: number, boundary?: bigint, lastAllocated: bigint }} Status */

const SIM = fileURLToPath(new URL("../../../target/debug/conclave-sim", import.meta.url));

/** @param {Uint8Array} bytes */
const hex = (bytes) => Buffer.from(bytes).toString("hex");

/**
 * Extracts the fields of an EnvelopeMeta that checkers need.
 * @param {EnvelopeMeta} meta
 */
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

/**
 * Returns an envelope's identity: its topic and hash.
 * @param {{ topic: string, hash: string }} envelope
 */
export function envelopeKey({ topic, hash }) {
  return [topic, hash];
}

export class History {
  #moment = 0;
  /** @type {{ at: number, ring: () => void }[]} */
  #alarms = [];

  /** @type {Publish[]} */
  publishes = [];
  /** @type {Query[]} */
  queries = [];
  /** @type {Stream[]} */
  streams = [];
  /** @type {Status[]} */
  statuses = [];
  /** @type {Map<string, Meta[]>} The final log of each topic. */
  logs = new Map();

  /** The next moment. */
  tick() {
    this.#moment += 1;
    while (this.#alarms[0]?.at <= this.#moment) this.#alarms.shift()?.ring();
    return this.#moment;
  }

  /**
   * Resolves `events` events from now.
   * @param {number} events @returns {Promise<void>}
   */
  after(events) {
    return new Promise((ring) => {
      this.#alarms.push({ at: this.#moment + events, ring });
      this.#alarms.sort((one, other) => one.at - other.at);
    });
  }
}

/**
 * Runs every checker. Returns the violations, each as "checker: what it found".
 * @param {History} history
 */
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
