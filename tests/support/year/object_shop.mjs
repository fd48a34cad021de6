// @ts-nocheck
// The shop in an `AgentObject`: it has one process, a receipt store, and successors. Its `ReceiptModel` says what that store must have.

import { submitApproval } from "../../../apps/approvals/src/index.ts";
import { historyOf } from "../../../apps/approvals/src/http/history.ts";
import { ReceiptStore } from "../../../apps/approvals/src/receipt_store/receipt_store.ts";
import { SimulatedObject } from "./object.mjs";
import { MemoryObjectStorage } from "./object_storage.mjs";
import { ReceiptModel } from "./receipt_model.mjs";
import { DAY } from "./scheduler.mjs";
import { Shop } from "./shop.mjs";

const HANDLER_ERROR = new Error("the app's database is away");

export class ObjectShop extends Shop {
  storage = new MemoryObjectStorage();
  model = new ReceiptModel(this.storage);
  /** The running or the last instance. */
  object;
  /** The latest request with each key, also of a former agent. */
  everyRequest = new Map();
  /** The results that `onApproval` has got for a request that the present agent has not ended. No checker has seen them yet. */
  foreignResults = [];
  /** What went wrong with a used key, and no checker has seen yet. */
  reuses = [];
  /** `onApproval` throws before this time. */
  handlerFailsUntil = 0;
  /** The object crashes this many writes after the next outcome. */
  writesAfterOutcome;
  #world;

  constructor(world, options) {
    super(world, { ...options, isObject: true });
    this.#world = world;
  }

  /** The option of the page. A login alone must read nothing if new devices wait. */
  get history() {
    return this.options.asksAboutNewDevices ? undefined : "/mine";
  }

  historyPage(user, after) {
    return historyOf(new ReceiptStore(this.storage), user, after);
  }

  runApp(process) {
    // An object closes its endpoint only when it is idle.
    process.close = async () => process.crash();
    const names = {
      name: this.engine.identity.label,
      formerly: this.formerly.map((one) => one.slice("agent:".length)),
    };
    this.object = new SimulatedObject(this.storage, process, names, {
      onMessage: (message) => this.answer(message),
      onApproval: (result) => this.#onApproval(result),
      onError: (error, ids) => this.#onError(process, error, ids),
      onFailure: (error) => this.#world.fail(error),
    });
  }

  /** Deploys the next name. The former agent's requests and conversations no longer count for the checkers. */
  startSuccessor({ isLost }) {
    const [process] = this.processes;
    if (process.isRunning) process.crash();
    this.storage.onCommit = () => {};
    if (isLost) {
      this.storage = new MemoryObjectStorage();
      this.model = new ReceiptModel(this.storage);
    } else {
      this.object.leaveStore(this.engine.database.entries());
      for (const { key, id, handledAt } of this.requests.values())
        if (id !== undefined && handledAt === undefined) this.model.unreported.add(key);
    }
    this.formerly = [...this.formerly, this.address];
    this.beginAgent(`shop-${this.formerly.length + 1}`);
    this.start(0);
  }

  /** An object's `requestApproval` does not wait for the result. */
  ask(process, terms) {
    const request = super.ask(process, { key: `r${this.everyRequest.size}`, ...terms, isAwaited: false });
    this.everyRequest.set(request.key, request);
  }

  /** An object does not go through its mailboxes when it opens. So after a crash in this call, the device waits for the daily review. */
  async accept(process, device) {
    const accepting = super.accept(process, device);
    device.acceptedAt += DAY;
    await accepting;
    device.acceptedAt -= DAY;
  }

  /** Repeats an earlier call. It asks again only if its key is free, because its request or its receipt was lost. */
  async repeat(process, { key, to, need, causedBy, openMs }) {
    const { model } = this;
    const world = this.#world;
    if (this.hasValuesOf(key) && model.outcomeOf(key) === undefined) return;
    if (!model.isUsed(key)) {
      if (this.requests.has(key)) return;
      model.unreported.delete(key);
      return this.ask(process, { key, to, need, causedBy, openMs });
    }
    const expected = model.outcomeOf(key) ?? "idempotency-conflict";
    const calling = submitApproval(process.endpoint, to, { key, text: "Refund?", need });
    const { value, error } = await world.follow(process, `the repeated call for ${key}`, calling);
    const answer = error?.code ?? value?.outcome ?? "open";
    if (answer !== expected) this.reuses.push(`the call for ${key} gives ${answer}, and not ${expected}`);
  }

  noteStored(asked) {
    const { hash, statement } = asked.request;
    const { key } = statement.payload;
    if (this.requests.get(key)?.id !== hash && this.model.isUsed(key))
      return void this.reuses.push(`${key} is asked again`);
    super.noteStored(asked);
    if (asked.ending === undefined || this.writesAfterOutcome === undefined) return;
    [this.processes[0].writesLeft, this.writesAfterOutcome] = [this.writesAfterOutcome, undefined];
  }

  async #onApproval(result) {
    const { key, id, outcome } = result;
    const { time } = this.#world;
    const request = this.requests.get(key);
    this.#world.trace?.(`onApproval gets ${key}`);
    if (request?.id !== id) return void this.foreignResults.push(key);
    request.results.push(outcome);
    if (time.now < this.handlerFailsUntil) throw HANDLER_ERROR;
    this.model.expect(key, await (await result.receipt()).text());
    request.handledAt ??= time.now;
    // A device must get each series of texts in order, so a second reply would show.
    return outcome === "approved" ? `${this.address} has paid ${key} 1` : undefined;
  }

  #onError({ log }, error, ids) {
    this.#world.trace?.(`onError: ${error.message}`);
    if (error.code === "agent-lost") this.model.noteReport(ids.key, error.message);
    else if (error !== HANDLER_ERROR) log.failed("the object", error, ids);
  }
}
