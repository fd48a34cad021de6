// @ts-nocheck
// The Worker of `worker.js`, whose agents can be renamed.

import { Agent as Plain } from "./worker.js";

export { default } from "./worker.js";

export class Agent extends Plain {
  options(objectName) {
    return { ...super.options(objectName), ...this.ctx.storage.kv.get("deployed") };
  }

  /** Stands for a deploy with other options. Returns the agent's address. */
  async deploy(options) {
    await this.pause();
    this.ctx.storage.kv.put("deployed", options);
    return this.start();
  }

  /** Whether a table of the object's first agent is left. */
  hasFirstStore() {
    return (
      this.ctx.storage.sql.exec("SELECT 1 FROM sqlite_master WHERE name GLOB 'conclave/agent*'").toArray().length > 0
    );
  }

  /** Makes the former stores 30 days older, and wakes the agent. */
  async ageFormerStores() {
    const { kv } = this.ctx.storage;
    const lineage = kv.get("conclave.lineage");
    const formerStores = lineage.formerStores.map((store) => ({ ...store, since: store.since - 30 * 86_400_000 }));
    kv.put("conclave.lineage", { ...lineage, formerStores });
    await this.ctx.storage.setAlarm(Date.now());
  }
}
