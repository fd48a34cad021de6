// The Worker of `AgentObjects`, with the agent of examples/auction. The tests' own timers leave notes.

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

  /** Returns the number of timers that it has set. */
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

  alarmAt() {
    return this.ctx.storage.getAlarm();
  }

  /** A timer that is named after an agent notes the uncertified posts of that conversation. */
  async onTimer(name, context) {
    if (name === "close") return super.onTimer(name, context);
    // A direct call could meet a running "close", which would then set its timer by the old terms.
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
    // Several trips over the network, in which the timer is due.
    await this.withEndpoint((endpoint) => endpoint.send(message.address, "it is set"));
    this.#note("message");
  }

  onError(error) {
    this.#note(`error: ${error.message}`);
  }
}
