// @ts-nocheck
// Simulates one instance of `AgentObject`, because the real class needs Cloudflare's runtime. The simulation runs the
// real components, but never hibernates.

import { eraseUser } from "../../../web-client/ts/cloudflare/erasure.ts";
import { AgentSuccessionStore } from "../../../web-client/ts/cloudflare/agent_succession_store.ts";
import { ReplyBudget } from "../../../web-client/ts/cloudflare/reply_budget.ts";
import { StorageCleanup } from "../../../web-client/ts/cloudflare/storage_cleanup.ts";
import { MessageServer } from "../../../web-client/ts/agents/server.ts";
import { ObjectDatabase } from "../../../web-client/ts/hosts/durable_object/database.ts";
import { SECOND } from "./scheduler.mjs";
import { internalsOf } from "../../../web-client/ts/endpoint/internals.ts";

/** Stands in for `ErasureLeftovers`, because the simulated engine has no topic ids, files or push subscriptions. */
const NO_LEFTOVERS = { eraseCitedFiles: async () => 0, queueTopics: async () => {} };

export class SimulatedObject {
  #storage;
  #database;
  #opened;

  /** `app` provides the subclass's `onMessage` handler, and an `onFailure` callback for unexpected errors. */
  constructor(storage, process, { name, previousNames }, app) {
    const { endpoint } = process;
    const { clock } = internalsOf(endpoint);
    const lineage = new AgentSuccessionStore(storage);
    const agent = lineage.selectAgentStore(name, previousNames);
    lineage.recordOpened(agent, clock.now());
    storage.onCommit = () => process.noteWrite();

    const budget = new ReplyBudget(storage);
    this.#storage = storage;
    this.#database = `${agent.prefix}agent`;
    this.#opened = { endpoint, budget, leftovers: NO_LEFTOVERS };
    new MessageServer(endpoint, app.onMessage, { replies: budget }).run().catch(app.onFailure);
    runUpkeep(new StorageCleanup(storage, clock, app.onFailure), clock).catch(app.onFailure);
  }

  /** Handles a single erasure call from the operator. */
  erase(erasure) {
    return eraseUser(this.#storage, this.#opened, erasure);
  }

  /**
   * Copies the agent's values into the object's storage, because the simulated engine keeps them elsewhere, and returns
   * the database's name. Call this before starting a successor, which is expected to delete them.
   */
  leaveStore(values) {
    ObjectDatabase.upgrade(
      this.#storage,
      this.#database,
      { version: 1, tables: ["values"] },
      values.map(([key, json]) => ["values", [key], json]),
    );
    return this.#database;
  }
}

/** Runs each slice of storage cleanup when it is due, as the real object's alarm does. */
async function runUpkeep(upkeep, clock) {
  while (upkeep.dueAt() < Infinity) {
    await new Promise((resolve) => clock.startTimer(resolve, Math.max(upkeep.dueAt() - clock.now(), SECOND)));
    await upkeep.runSlice();
  }
}
