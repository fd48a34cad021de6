// @ts-nocheck
// Stands in for one instance of `AgentObject`, which needs Cloudflare's runtime. It runs the real parts, and never
// sleeps.

import { eraseUser } from "../../../web-client/ts/cloudflare/erasure.ts";
import { AgentSuccessionStore } from "../../../web-client/ts/cloudflare/agent_succession_store.ts";
import { ReplyBudget } from "../../../web-client/ts/cloudflare/reply_budget.ts";
import { StorageCleanup } from "../../../web-client/ts/cloudflare/storage_cleanup.ts";
import { getClientServices } from "../../../web-client/ts/app/client_services.ts";
import { MessageServer } from "../../../web-client/ts/agents/server.ts";
import { ObjectDatabase } from "../../../web-client/ts/hosts/durable_object/database.ts";
import { SECOND } from "./scheduler.mjs";

export class SimulatedObject {
  #storage;
  #database;
  #opened;

  /** `app` has the subclass's `onMessage`, and `onFailure` for an error that must not happen. */
  constructor(storage, process, { name, previousNames }, app) {
    const { endpoint } = process;
    const lineage = new AgentSuccessionStore(storage);
    const agent = lineage.selectAgentStore(name, previousNames);
    lineage.recordOpened(agent, endpoint.clock.now());
    storage.onCommit = () => process.noteWrite();

    const parts = getClientServices(endpoint);
    const budget = new ReplyBudget(storage);
    this.#storage = storage;
    this.#database = `${agent.prefix}agent`;
    this.#opened = { parts, budget };
    new MessageServer(parts, app.onMessage, { replies: budget }).run().catch(app.onFailure);
    runUpkeep(new StorageCleanup(storage, endpoint.clock, app.onFailure), endpoint.clock).catch(app.onFailure);
  }

  /** One call of the operator. */
  erase(erasure) {
    return eraseUser(this.#storage, this.#opened, erasure);
  }

  /**
   * The simulated engine has its values outside the storage. Call this before a successor starts, which must delete
   * them. Returns the database's name.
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

/** Runs each slice when it is due, like the object's alarm. */
async function runUpkeep(upkeep, clock) {
  while (upkeep.dueAt() < Infinity) {
    await new Promise((resolve) => clock.startTimer(resolve, Math.max(upkeep.dueAt() - clock.now(), SECOND)));
    await upkeep.runSlice();
  }
}
