// Runs agents in child processes for the benchmarks of `cargo xtask bench node`.

import { pathToFileURL } from "node:url";

const TEXT = "x".repeat(100);

let lastNumber = 0;
/** Returns `count` unused agent names in ascending order. */
export const newNames = (count) =>
  Array.from({ length: count }, () => `agent-${String((lastNumber += 1)).padStart(4, "0")}`);

/** Returns the address that the member `own` uses for the conversation between `names`. */
export const conversationAddress = (names, own) =>
  names.length === 2 ? `agent:${names.find((name) => name !== own)}` : `group:${names}`;

/**
 * Opens agents that acknowledge every message, and that accept a conversation whenever its quota is used up. Runs in
 * the child process.
 */
const open = async (_, { names, url, folder }, { Endpoint }) => {
  for (const name of names) {
    const endpoint = await Endpoint.open({ url, name, store: `${folder}/${name}.db` });
    (globalThis.agents ??= {})[name] = endpoint;
    const taken = ((globalThis.taken ??= {})[name] ??= { count: 0 });
    void (async () => {
      for await (const { acknowledge } of endpoint.messages()) {
        await acknowledge();
        taken.count += 1;
        taken.onMore?.();
      }
    })().catch(() => undefined);
    void (async () => {
      for await (const event of endpoint.events())
        if (event.kind === "quota" && event.usedUpBy !== null) await endpoint.accept(event.address);
    })().catch(() => undefined);
  }
};

/** A child process that hosts any number of agents. */
export class Agents {
  #member;
  #place;

  /**
   * Starts a process and opens the agents `names` in it. They connect to the deployment through `url`, which must be
   * the same every time an agent is opened.
   */
  static async start(machine, names, url = machine.url) {
    const agents = new Agents();
    agents.#member = await machine.member(newNames(1)[0]);
    const client = pathToFileURL(`${machine.file("node_modules/@conclave/client/dist")}/`).href;
    agents.#place = { url, folder: machine.file("state"), client };
    await agents.open(names);
    return agents;
  }

  open(names) {
    return this.#member.run(open, { names, ...this.#place });
  }

  /** Closes the named agents. The process keeps running, so its compiled code stays warm. */
  close(names) {
    return this.#member.run((_, all) => Promise.all(all.map((name) => agents[name].close())), names);
  }

  /** Keeps this process's agents from requesting checkpoints, by hiding from them that their histories grow. */
  disableCheckpoints() {
    return this.#member.run(async (_, client) => {
      const { EventHub } = await import(new URL("owner/event_hub.js", client).href);
      EventHub.prototype.onHistoryLength = () => undefined;
    }, this.#place.client);
  }

  /** Returns the number of checkpoints that an agent has stored for a conversation. */
  countCheckpoints(name, address) {
    const count = async (_, [own, other]) =>
      (await (await agents[own].export(other, { timestamp: false })).text()).split("export_checkpoint").length - 1;
    return this.#member.run(count, [name, address]);
  }

  file(name) {
    return `${this.#place.folder}/${name}.db`;
  }

  accept(name, address) {
    return this.#member.run((_, [own, other]) => agents[own].accept(other), [name, address]);
  }

  /**
   * Sends a 100-byte post to each of `addresses`, `inFlight` at a time. Returns the number of sends that failed with
   * `delivery-pending`.
   */
  post(name, addresses, inFlight = 1) {
    const send = async (_, [own, waiting, lanes, text]) => {
      let pending = 0;
      const count = (error) => (error.code === "delivery-pending" ? (pending += 1) : Promise.reject(error));
      const lane = async () => {
        while (waiting.length > 0) await agents[own].send(waiting.pop(), text).catch(count);
      };
      await Promise.all(Array.from({ length: lanes }, lane));
      return pending;
    };
    return this.#member.run(send, [name, addresses, inFlight, TEXT]);
  }

  /**
   * Waits until an agent has acknowledged a total of `count` messages. It uses a callback because polling would add to
   * the process's CPU time.
   */
  waitForAcknowledged(name, count) {
    const wait = async (_, [own, wanted]) => {
      while (taken[own].count < wanted) await new Promise((resolve) => (taken[own].onMore = resolve));
    };
    return this.#member.run(wait, [name, count]);
  }

  /** Returns the CPU time that all threads of the process have used so far, in milliseconds. */
  cpuMs() {
    return this.#member.run(() => (process.cpuUsage().user + process.cpuUsage().system) / 1_000);
  }

  stop() {
    return this.#member.kill();
  }
}

/** Runs `work` and returns the CPU time that `processes` used meanwhile, in milliseconds. */
export async function measureCpuMs(processes, work) {
  const total = async () => (await Promise.all(processes.map((agents) => agents.cpuMs()))).reduce((a, b) => a + b);
  const before = await total();
  await work();
  return (await total()) - before;
}

/** A conversation that all members have accepted. The first member sends all posts. */
export class Conversation {
  #posts = 0;

  /** Starts a conversation between `names`. The agent `names[i]` must be open in `processes[i]`. */
  static async begin(names, processes) {
    const conversation = Object.assign(new Conversation(), { names, processes });
    await conversation.post(1);
    for (const [place, name] of names.entries()) await processes[place].accept(name, conversationAddress(names, name));
    return conversation;
  }

  /** Starts a conversation of `size` members, each in its own process. */
  static async apart(machine, size) {
    const names = newNames(size);
    return Conversation.begin(names, await Promise.all(names.map((name) => Agents.start(machine, [name]))));
  }

  /** Sends `count` posts, one after the other, and waits until the first `present` members have received them. */
  async post(count, present = this.names.length) {
    const [author] = this.names;
    await this.processes[0].post(author, Array(count).fill(conversationAddress(this.names, author)));
    this.#posts += count;
    for (let place = 1; place < present; place += 1) await this.reaches(place);
  }

  /** Waits until the member at index `place`, who must not be the author, has acknowledged every post. */
  reaches(place) {
    return this.processes[place].waitForAcknowledged(this.names[place], this.#posts);
  }

  stop() {
    return Promise.all(this.processes.map((agents) => agents.stop()));
  }
}
