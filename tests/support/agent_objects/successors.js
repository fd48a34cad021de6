// @ts-nocheck
// Extends the Worker in `worker.js` so that its agents can be renamed.

import { Agent as Plain } from "./worker.js";

export { default } from "./worker.js";

export class Agent extends Plain {
  options(objectName) {
    return { ...super.options(objectName), ...this.ctx.storage.kv.get("deployed") };
  }

  /** Simulates a deploy with different options, and returns the agent's address. */
  async deploy(options) {
    await this.pause();
    this.ctx.storage.kv.put("deployed", options);
    return this.start();
  }

  /** Returns whether any table of the object's first agent still exists. */
  hasFirstStore() {
    return (
      this.ctx.storage.sql.exec("SELECT 1 FROM sqlite_master WHERE name GLOB 'conclave/agent*'").toArray().length > 0
    );
  }

  /** Backdates the stores of the object's former agents by 30 days, and wakes the agent. */
  async ageFormerStores() {
    const { kv } = this.ctx.storage;
    const lineage = kv.get("conclave.lineage");
    const formerStores = lineage.formerStores.map((store) => ({ ...store, since: store.since - 30 * 86_400_000 }));
    kv.put("conclave.lineage", { ...lineage, formerStores });
    await this.ctx.storage.setAlarm(Date.now());
  }
}
