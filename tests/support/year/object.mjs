// @ts-nocheck
// Stands in for one instance of `ApprovalAgent`, which needs Cloudflare's runtime. It hosts the real extension as `AgentObject` does, and never sleeps.

import { ObjectApprovals } from "../../../apps/approvals/src/object/object_approvals.ts";
import { eraseUser } from "../../../web-client/ts/app/cloudflare/erasure.ts";
import { StoredLineage } from "../../../web-client/ts/app/cloudflare/lineage.ts";
import { ReplyBudget } from "../../../web-client/ts/app/cloudflare/reply_budget.ts";
import { Upkeep } from "../../../web-client/ts/app/cloudflare/upkeep.ts";
import { partsOf } from "../../../web-client/ts/app/parts.ts";
import { Server } from "../../../web-client/ts/app/serve/server.ts";
import { firstTime } from "../../../apps/approvals/src/tables/table.ts";
import { ObjectDatabase } from "../../../web-client/ts/endpoint/durable_object/database.ts";
import { INDEX } from "../../../apps/approvals/src/asking/rules/asked.ts";
import { SECOND } from "./scheduler.mjs";
import { SMALL_LIMITS } from "./limits.mjs";

export class SimulatedObject {
  #storage;
  #endpoint;
  #database;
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

    const host = {
      storage,
      use: async (action) => action((await opened).extension),
      agent: async () => lineage.current,
      erase: async (erasure) => eraseUser(storage, await opened, erasure),
      report: app.onError,
    };
    const approvals = new ObjectApprovals(host, app, SMALL_LIMITS);
    const { operator } = approvals;
    this.operatorCalls = {
      copy: operator.copy.bind(operator),
      restore: operator.restore.bind(operator),
      erase: host.erase,
    };
    lineage.opened(agent, endpoint.clock.now());
    storage.onCommit = () => {
      this.#committed.resolve();
      process.noteWrite();
    };

    const budget = new ReplyBudget(storage, endpoint.address);
    const former = formerly.map((one) => `agent:${one}`);
    const opened = approvals
      .open({ endpoint, former, isUpgrade: false, budget, runExclusive: (work) => work() })
      .then((extension) => ({ parts: partsOf(endpoint), budget, extension }));
    opened.then((agent) => this.#run(agent, process, app)).catch(app.onFailure);
  }

  #run({ parts, budget, extension }, process, app) {
    extension.start();
    const server = new Server(parts, app.onMessage, { replies: budget });
    const jobs = [extension.upkeep, new Upkeep(this.#storage, parts.endpoint.clock, app.onError)];
    for (const loop of [server.run(), this.#handOverResults(extension.queue), this.#keepUp(jobs, process)])
      loop.catch(app.onFailure);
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

  async #handOverResults(results) {
    for (;;) {
      await results.handleAll();
      await this.#until(await firstTime(this.#endpoint, INDEX.handOver), results.arrival());
    }
  }

  async #keepUp(jobs, process) {
    while (process.isRunning) {
      this.#committed = Promise.withResolvers();
      for (const job of jobs) if (job.dueAt() <= this.#endpoint.clock.now()) await job.slice();
      await this.#until(Math.min(...jobs.map((job) => job.dueAt())), this.#committed.promise);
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
