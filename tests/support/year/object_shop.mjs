// @ts-nocheck
// The shop in an `AgentObject`: it has one process, and successors.

import { SimulatedObject } from "./object.mjs";
import { MemoryObjectStorage } from "./object_storage.mjs";
import { Shop } from "./shop.mjs";

export class ObjectShop extends Shop {
  storage = new MemoryObjectStorage();
  /** The running or the last instance. */
  object;
  /** The stores that former agents have left in this storage: each `database`, and `since` when. */
  formerStores = [];
  /** The names of all former agents. */
  #previousNames = [];
  #world;

  constructor(world, options) {
    super(world, { ...options, isObject: true });
    this.#world = world;
  }

  runApp(process) {
    // An object closes its endpoint only when it is idle.
    process.close = async () => process.crash();
    const names = { name: this.engine.identity.label, previousNames: this.#previousNames };
    this.object = new SimulatedObject(this.storage, process, names, {
      onMessage: (message) => this.answer(message),
      onFailure: (error) => this.#world.fail(error),
    });
  }

  /** Deploys the next name. The former agent's conversations no longer count for the checkers. */
  startSuccessor({ isLost }) {
    const [process] = this.processes;
    if (process.isRunning) process.crash();
    this.storage.onCommit = () => {};
    if (isLost) {
      this.storage = new MemoryObjectStorage();
      this.formerStores = [];
    } else {
      const database = this.object.leaveStore(this.engine.database.entries());
      this.formerStores.push({ database, since: this.#world.time.now });
    }
    this.#previousNames.push(this.engine.identity.label);
    this.startAgent(`shop-${this.#previousNames.length + 1}`);
    this.start(0);
  }
}
