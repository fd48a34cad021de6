// Counts the calls and SQL rows of a deployment's Durable Objects. Unlike timings, these counts do not depend on the
// machine's speed. The entry point is `CountedDeployment.count`.

/** @import { Options } from "../deployment.mjs" */
import fs from "node:fs";
import path from "node:path";
import { Deployment, temporaryFolder } from "../deployment.mjs";
import { root } from "../project.mjs";

/**
 * The events that can wake a Durable Object: a method call, a new WebSocket from a Worker, a message on that WebSocket,
 * its closing, and an alarm.
 */
const EVENTS = ["calls", "connections", "messages", "closes", "alarms"];
/**
 * The SQL counters. Rows are counted as Cloudflare bills them, including index rows. `transactions` counts explicit
 * transactions, and `loads` counts statements that read envelope bodies.
 */
const SQL = ["statements", "loads", "transactions", "rowsRead", "rowsWritten"];

const sum = (/** @type {number[]} */ numbers) => numbers.reduce((total, number) => total + number, 0);

/** @typedef {Record<string, Record<string, number | undefined>>} Counters The counters of each object, by its name. */

/**
 * Returns the increase of each counter, summed over the objects whose name starts with `prefix`.
 * @param {Counters} before @param {Counters} after @param {string} prefix @returns {Record<string, number>}
 */
function countIncrease(before, after, prefix) {
  const names = Object.keys(after).filter((name) => name.startsWith(prefix));
  const of = (/** @type {string} */ what) =>
    sum(names.map((name) => (after[name][what] ?? 0) - (before[name]?.[what] ?? 0)));
  return { ...Object.fromEntries([...EVENTS, ...SQL].map((what) => [what, of(what)])), events: sum(EVENTS.map(of)) };
}

/**
 * A deployment that runs the built Worker wrapped in `counting_entry.js`. Counting costs CPU time, so do not use it for
 * timings.
 */
export class CountedDeployment extends Deployment {
  /** @param {Options} [options] */
  static async start(options) {
    const folder = temporaryFolder();
    const entry = path.join(folder.path, "entry.js");
    try {
      fs.cpSync(path.join(root, "target/worker"), folder.path, { recursive: true });
      fs.renameSync(entry, path.join(folder.path, "built.js"));
      fs.copyFileSync(new URL("counting_entry.js", import.meta.url), entry);
      return /** @type {CountedDeployment} */ (await super.start({ ...options, worker: folder.path }));
    } finally {
      // The folder is no longer needed, because the server has made its own copy.
      folder.remove();
    }
  }

  /**
   * Runs `work` and returns the resulting counts for the `shards`, the `sequencer` and the `registry`. Each has one
   * count for every name in `EVENTS` and `SQL`, plus `events`, the total of the `EVENTS` counts.
   * @param {() => Promise<unknown>} work
   */
  async count(work) {
    const before = await this.#read();
    await work();
    const after = await this.#read();
    return {
      shards: countIncrease(before, after, "shard-"),
      sequencer: countIncrease(before, after, "sequencer"),
      registry: countIncrease(before, after, "registry"),
    };
  }

  /** @returns {Promise<Counters>} */
  async #read() {
    return (await fetch(`${this.url}/counts`)).json();
  }
}
