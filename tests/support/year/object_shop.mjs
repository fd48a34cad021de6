// @ts-nocheck
// A shop that runs in an `AgentObject`. It has a single process, and its agent can be replaced by a successor.

import { SimulatedObject } from "./object.mjs";
import { MemoryObjectStorage } from "./object_storage.mjs";
import { Shop } from "./shop.mjs";

export class ObjectShop extends Shop {
  storage = new MemoryObjectStorage();
  /** The running `SimulatedObject`, or the most recent one if none is running. */
  object;
  /**
   * The stores that former agents have left in this storage. Each entry has the store's name (`database`) and the time
   * at which it was abandoned (`since`).
   */
  formerStores = [];
  /** The names of all the shop's former agents. */
  #previousNames = [];
  #world;

  constructor(world, options) {
    super(world, { ...options, isObject: true });
    this.#world = world;
  }

  runApp(process) {
    // A real object closes its endpoint only when idle, so treat any other shutdown as a crash.
    process.close = async () => process.crash();
    const names = { name: this.engine.identity.label, previousNames: this.#previousNames };
    this.object = new SimulatedObject(this.storage, process, names, {
      onMessage: (message) => this.answer(message),
      onFailure: (error) => this.#world.fail(error),
    });
  }

  /**
   * Deploys a successor agent under the next name. From then on, the checkers ignore the former agent's conversations.
   */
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
