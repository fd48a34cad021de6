// @ts-nocheck
// Simulates a browser tab whose connection to the store owner is slow and unreliable. Unlike a plain `Process`, it also
// receives the engine's events over that connection.

import { EventBatcher } from "../../../web-client/ts/tabs/event_batcher.ts";
import { Process } from "./process.mjs";

export class Tab extends Process {
  /**
   * How many more `events` messages from the store owner are lost, each with a probability of one in three. The number
   * is limited because each loss restarts every watch, whose answers can be lost in turn.
   */
  lossesLeft = 0;
  lostMessages = 0;
  /** The functions that return the current query of each conversation's view, by address. */
  #queries = new Map();

  /** The caller must have replaced `setTimeout`, which `EventBatcher` uses, with one that runs in virtual time. */
  channelFromOwner(deliver, { services }) {
    const carry = delayed(this.time, deliver);
    const post = (message) => {
      const isLost = message.kind === "events" && this.lossesLeft > 0 && this.time.draw(3) === 0;
      if (!isLost) return carry(message);
      this.lossesLeft -= 1;
      this.lostMessages += 1;
    };
    const batcher = new EventBatcher(post, () => services.whenViewsAreCurrent());
    return (message) => batcher.send(message);
  }

  channelToOwner(deliver) {
    return delayed(this.time, deliver);
  }

  watch(onReport) {
    return this.link.watch({ operation: "watch", getArguments: () => [], onReport });
  }

  watchView(getQuery, onReport) {
    this.#queries.set(getQuery().address, getQuery);
    return super.watchView(getQuery, onReport);
  }

  /** Returns the range of the history that the view of a conversation has loaded. */
  windowOf(address) {
    return this.#queries.get(address)().window;
  }
}

/** A tab with a reliable connection, whose views start with the windows of `model`'s instead of the newest posts. */
export class FreshTab extends Process {
  #model;

  constructor(engine, model) {
    super(engine);
    this.#model = model;
  }

  watchView(getQuery, onReport) {
    return super.watchView(() => this.#withWindow(getQuery()), onReport);
  }

  call(operation, args, signal) {
    return super.call(operation, operation === "updateView" ? [this.#withWindow(args[0])] : args, signal);
  }

  #withWindow(query) {
    return query.kind === "conversation" && !query.window
      ? { ...query, window: this.#model.windowOf(query.address) }
      : query;
  }
}

/** Returns a function that delivers a copy of each message after a random delay, in order. */
function delayed(time, deliver) {
  let arrivesAt = 0;
  return (message) => {
    const copy = structuredClone(message);
    arrivesAt = Math.max(arrivesAt, time.now + time.draw(time.draw(10) === 0 ? 300 : 5));
    time.after(arrivesAt - time.now, () => deliver(copy));
  };
}
