// The Worker that `AgentObjects` runs for the timer tests, with the agent from examples/auction. Timers set by the
// tests record a note when they fire.

import { contentText } from "@conclave/client";
import auction, { Auctioneer } from "../../examples/auction/worker.ts";
import calls from "../support/agent_objects/worker.js";

export default {
  /** Passes a lot's requests to the example's Worker, except for calls to the methods that are added below. */
  fetch(request, env) {
    const isAuction = /^\/lot-\d+\/(start|status|webhook)$/.test(new URL(request.url).pathname);
    if (!isAuction) return calls.fetch(request, env);
    return auction.fetch(request, { ...env, AUCTIONEER: env.AGENT, SELLER_TOKEN: "seller" });
  },
};

const CONCURRENCY = { parallel: 2, idle: 0 };

/** Makes `catchUp` fail for one bidder, as it does if that bidder floods their conversation. */
const failingFor = (bidder, catchUp) => (address) =>
  address === bidder ? Promise.reject(new Error("flooded")) : catchUp(address);

export class Agent extends Auctioneer {
  options(name) {
    return { ...super.options(name), credential: this.env.CREDENTIAL, concurrency: CONCURRENCY[name] };
  }

  notes() {
    return this.ctx.storage.kv.get("notes") ?? [];
  }

  #note(text) {
    this.ctx.storage.kv.put("notes", [...this.notes(), text]);
  }

  /** Sets a timer for each of two storage keys while iterating over them, and returns the number of timers set. */
  async setTimerForEachKey(at) {
    const { kv } = this.ctx.storage;
    for (const key of ["deal:1", "deal:2"]) kv.put(key, at);
    let count = 0;
    for (const [key, dueAt] of kv.list({ prefix: "deal:" })) {
      await this.setTimer(key, dueAt);
      count += 1;
    }
    return count;
  }

  /** Sets a timer as if its handler had failed 14 times, so that one more failure uses up its quick attempts. */
  async setWornOutTimer(name) {
    const setting = this.setTimer(name, 0);
    this.ctx.storage.sql.exec('UPDATE "conclave.jobs" SET attempts = 14');
    await setting;
  }

  /** Moves the auction's deadlines. A timer applies the change, so that it cannot race with the "close" handler. */
  changeTerms(change) {
    this.ctx.storage.kv.put("change", change);
    return this.setTimer("change the terms", 0);
  }

  receivedAt(address, hash) {
    return this.withEndpoint(async (endpoint) => (await endpoint.receivedAt(address, [hash]))[0]);
  }

  hasSent(address, key) {
    return this.withEndpoint(async (endpoint) => (await endpoint.findSent(address, key)) !== undefined);
  }

  alarmAt() {
    return this.ctx.storage.getAlarm();
  }

  /**
   * Handles a timer. If its name is an agent's address, records the uncertified posts of the conversation with that
   * agent as a note.
   */
  async onTimer(name, context) {
    if (name === "always fails") throw new Error("planted");
    if (name === "invite") return super.onTimer(name, context);
    if (name === "close") return super.onTimer(name, { ...context, catchUp: failingFor("agent:flo", context.catchUp) });
    if (name === "change the terms") {
      const { kv } = this.ctx.storage;
      kv.put("terms", { ...kv.get("terms"), ...kv.get("change") });
      return this.setTimer("close", 0);
    }
    if (name.startsWith("agent:")) {
      const posts = await context.catchUp(name);
      return this.#note(posts.map(({ content }) => contentText(content)).join());
    }
    this.#note(name);
    if (name !== "reset once" || this.notes().length > 1) return;
    await this.ctx.storage.sync();
    this.ctx.abort("planted");
  }

  async onMessage(message) {
    if (this.ctx.id.name?.startsWith("lot-")) return super.onMessage(message);
    if (contentText(message.content) !== "set a timer") return;
    await this.setTimer("timer", 0);
    // The timer is already due, and sending takes several network round trips, so it would have time to fire here.
    await this.withEndpoint((endpoint) => endpoint.send(message.address, "it is set"));
    this.#note("message");
  }

  onError(error) {
    this.#note(`error: ${error.message}`);
  }
}
