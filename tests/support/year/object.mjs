// @ts-nocheck
// Stands in for one instance of `AgentObject`, which needs Cloudflare's runtime. It wires the real parts as that class does, and never sleeps.

import { buildApprovalParts } from "../../../target/client-package/dist/app/approvals/parts.js";
import { partsOf } from "../../../target/client-package/dist/app/parts.js";
import { StoredLineage } from "../../../target/client-package/dist/app/cloudflare/lineage.js";
import { KeptApprovals } from "../../../target/client-package/dist/app/cloudflare/receipts/kept_approvals.js";
import { OperatorCalls } from "../../../target/client-package/dist/app/cloudflare/receipts/operator_calls.js";
import { ReceiptStore } from "../../../target/client-package/dist/app/cloudflare/receipts/receipt_store.js";
import { Upkeep } from "../../../target/client-package/dist/app/cloudflare/receipts/upkeep.js";
import { ReplyBudget } from "../../../target/client-package/dist/app/cloudflare/reply_budget.js";
import { ResultDispatcher } from "../../../target/client-package/dist/app/cloudflare/result_dispatcher.js";
import { Server } from "../../../target/client-package/dist/app/serve/server.js";
import { firstTime } from "../../../target/client-package/dist/app/tables/table.js";
import { ObjectDatabase } from "../../../target/client-package/dist/endpoint/durable_object/database.js";
import { INDEX } from "../../../target/client-package/dist/rules/approvals/asked.js";
import { SECOND } from "./scheduler.mjs";

export class SimulatedObject {
  #storage;
  #endpoint;
  #database;
  #upkeep;
  #results;
  /** Resolves when the receipt store has changed. */
  #committed = Promise.withResolvers();

  /** `app` has the handlers of the subclass, and `onFailure` for an error that ends a loop. */
  constructor(storage, process, { name, formerly }, app) {
    const { endpoint } = process;
    [this.#storage, this.#endpoint] = [storage, endpoint];
    const lineage = new StoredLineage(storage);
    if (!lineage.exists) lineage.create();
    const agent = lineage.storeFor(name, formerly);
    this.#database = `${agent.prefix}agent`;

    const host = { use: async (action) => action(endpoint), agent: async () => lineage.current };
    const kept = new KeptApprovals(new ReceiptStore(storage), host);
    this.operatorCalls = new OperatorCalls(storage, host, () => formerly);
    lineage.opened(agent, endpoint.clock.now());
    storage.onCommit = () => {
      this.#committed.resolve();
      process.noteWrite();
    };

    const replies = new ReplyBudget(storage, endpoint.address);
    buildApprovalParts(endpoint, { keeper: kept, budget: replies, onError: app.onError }).start();
    this.#upkeep = new Upkeep(storage, endpoint, kept, app);
    this.#results = new ResultDispatcher(endpoint, kept, app, (work) => work());
    const server = new Server(partsOf(endpoint), app.onMessage, { replies });
    for (const loop of [server.run(), this.#handOverResults(), this.#keepUp(process)]) loop.catch(app.onFailure);
  }

  /** The simulated engine has its values outside the storage. Call this before a successor starts, which must delete them. */
  leaveStore(values) {
    ObjectDatabase.upgrade(
      this.#storage,
      this.#database,
      { version: 1, tables: ["values"] },
      values.map(([key, json]) => ["values", [key], json]),
    );
  }

  async #handOverResults() {
    for (;;) {
      await this.#results.handleAll();
      await this.#until(await firstTime(this.#endpoint, INDEX.handOver), this.#results.arrival());
    }
  }

  async #keepUp(process) {
    while (process.isRunning) {
      this.#committed = Promise.withResolvers();
      if (this.#upkeep.dueAt() <= this.#endpoint.clock.now()) await this.#upkeep.slice();
      await this.#until(this.#upkeep.dueAt(), this.#committed.promise);
    }
  }

  /** Waits for a time, like the object's alarm, or for a change. */
  async #until(dueAt, change) {
    if (dueAt === Infinity) return change;
    const { clock } = this.#endpoint;
    const alarm = Promise.withResolvers();
    const cancel = clock.startTimer(alarm.resolve, Math.max(dueAt - clock.now(), SECOND));
    await Promise.race([alarm.promise, change]);
    cancel();
  }
}
