// Counts the calls and rows of a deployment's objects, which do not depend on the machine's speed. Start at
// `CountedDeployment.count`.

import fs from "node:fs";
import path from "node:path";
import { Deployment, temporaryFolder } from "../../support/deployment.mjs";
import { root } from "../../support/project.mjs";

/** What can wake an object: a method's call, a Worker's new WebSocket, a message on it, its end, and an alarm. */
const EVENTS = ["calls", "connections", "messages", "closes", "alarms"];
/**
 * The rows are those that Cloudflare bills, with index rows. The transactions are the explicit ones. A load is a
 * statement that reads envelopes' bodies.
 */
const SQL = ["statements", "loads", "transactions", "rowsRead", "rowsWritten"];

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

/** Adds up how much each count grew in the objects whose name begins with `prefix`. */
function countIncrease(before, after, prefix) {
  const names = Object.keys(after).filter((name) => name.startsWith(prefix));
  const of = (what) => sum(names.map((name) => (after[name][what] ?? 0) - (before[name]?.[what] ?? 0)));
  return { ...Object.fromEntries([...EVENTS, ...SQL].map((what) => [what, of(what)])), events: sum(EVENTS.map(of)) };
}

/** The built Worker inside `counting_entry.js`. Counting costs CPU time, so take no times from it. */
export class CountedDeployment extends Deployment {
  /** Takes the options of a `Deployment`. */
  static async start(options) {
    const folder = temporaryFolder();
    const entry = path.join(folder.path, "entry.js");
    try {
      fs.cpSync(path.join(root, "target/worker"), folder.path, { recursive: true });
      fs.renameSync(entry, path.join(folder.path, "built.js"));
      fs.copyFileSync(new URL("counting_entry.js", import.meta.url), entry);
      return await super.start({ ...options, worker: folder.path });
    } finally {
      // The server has its own copy.
      folder.remove();
    }
  }

  /**
   * Returns what the `shards`, the `sequencer` and the `registry` did while `work` ran. Each has a number for every
   * name in `EVENTS` and `SQL`, and `events`, the sum of the former.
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

  async #read() {
    return (await fetch(`${this.url}/counts`)).json();
  }
}
