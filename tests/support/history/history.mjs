// Records client requests and their responses. Each event gets a unique logical timestamp (a "moment") from a single
// counter. The checkers in tests/sim validate the recording, which is parsed by tests/sim/src/backend/recorded.rs.

/** @import { EnvelopeMeta } from "../messages.js" */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

/** @typedef {ReturnType<typeof plainMeta>} Meta */
/** @typedef {[topic: string, after: bigint][]} Positions */
/** @typedef {{ invoked: number, returned?: number, metas?: Meta[] }} Attempt */
/**
 * A publish request. Every attempt sends the same bytes.
 * @typedef {{ keys: string[][], attempts: Attempt[] }} Publish
 */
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

  /** Advances the logical clock, resolves any `after` promises that are due, and returns the new timestamp. */
  tick() {
    this.#moment += 1;
    while (this.#alarms[0]?.at <= this.#moment) this.#alarms.shift()?.ring();
    return this.#moment;
  }

  /**
   * Resolves once `events` more events have been recorded.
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
 * Runs every checker on a history, and returns the violations, each formatted as "checker: description".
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
