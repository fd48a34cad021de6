// The Worker that `AgentObjects` runs for the timer tests, with the agent from examples/auction. Timers set by the
// tests record a note when they fire.

import { contentText } from "@conclave/client";
import { Auctioneer } from "../../examples/auction/auctioneer.js";

export { default } from "../support/agent_objects/worker.js";

const CONCURRENCY = { parallel: 2, idle: 0 };

export class Agent extends Auctioneer {
  options(name) {
    const concurrency = CONCURRENCY[name];
    return { name, url: this.env.CONCLAVE_URL, webhook: `${this.env.PUBLIC_URL}/${name}/webhook`, concurrency };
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
    this.ctx.storage.sql.exec('UPDATE "conclave.timers" SET attempts = 14');
    await setting;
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
    if (name === "close") return super.onTimer(name, context);
    // This runs in a timer because a direct call could race with the "close" handler, which would then set its next
    // timer from the old auction terms.
    if (name === "end the grace") return this.startAuction({ ...this.ctx.storage.kv.get("terms"), graceEndsAt: 0 });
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
    if (contentText(message.content) !== "set a timer") return super.onMessage(message);
    await this.setTimer("timer", 0);
    // The timer is already due, and sending takes several network round trips, so it would have time to fire here.
    await this.withEndpoint((endpoint) => endpoint.send(message.address, "it is set"));
    this.#note("message");
  }

  onError(error) {
    this.#note(`error: ${error.message}`);
  }
}
