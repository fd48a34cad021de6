// Agents in child processes, for the parts of `cargo xtask bench node`.

const TEXT = "x".repeat(100);

let lastNumber = 0;
/** Returns `count` names that were not used yet, in order. */
export const newNames = (count) =>
  Array.from({ length: count }, () => `agent-${String((lastNumber += 1)).padStart(4, "0")}`);

/** The address at which `own` finds the conversation of `names`. */
export const conversationAddress = (names, own) =>
  names.length === 2 ? `agent:${names.find((name) => name !== own)}` : `group:${names}`;

/** Runs in the process. Opens agents that acknowledge every message, and never run out of their quota. */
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

/** A process with any number of agents. */
export class Agents {
  #member;
  #place;

  /** `url` is the way to the deployment. An agent must always be opened with the same. */
  static async start(machine, names, url = machine.url) {
    const agents = new Agents();
    agents.#member = await machine.member(newNames(1)[0]);
    agents.#place = { url, folder: machine.file("state") };
    await agents.open(names);
    return agents;
  }

  open(names) {
    return this.#member.run(open, { names, ...this.#place });
  }

  /** Closes agents. The process stays, and so does its compiled code. */
  close(names) {
    return this.#member.run((_, all) => Promise.all(all.map((name) => agents[name].close())), names);
  }

  /** The file of an agent's store. */
  file(name) {
    return `${this.#place.folder}/${name}.db`;
  }

  accept(name, address) {
    return this.#member.run((_, [own, other]) => agents[own].accept(other), [name, address]);
  }

  /** Sends 100 bytes to each of `addresses`, `inFlight` at a time. Returns how many sends ended `delivery-pending`. */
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

  /** Waits until an agent has acknowledged `count` messages in all. Polling would cost the process CPU time. */
  waitForAcknowledged(name, count) {
    const wait = async (_, [own, wanted]) => {
      while (taken[own].count < wanted) await new Promise((resolve) => (taken[own].onMore = resolve));
    };
    return this.#member.run(wait, [name, count]);
  }

  /** The CPU time of all threads of the process so far, in milliseconds. */
  cpuMs() {
    return this.#member.run(() => (process.cpuUsage().user + process.cpuUsage().system) / 1_000);
  }

  stop() {
    return this.#member.kill();
  }
}

/** The CPU time that `processes` use during `work`, in milliseconds. */
export async function measureCpuMs(processes, work) {
  const total = async () => (await Promise.all(processes.map((agents) => agents.cpuMs()))).reduce((a, b) => a + b);
  const before = await total();
  await work();
  return (await total()) - before;
}

/** A conversation that all members have accepted. Its first member writes. */
export class Conversation {
  #posts = 0;

  /** `processes[i]` has opened `names[i]`. */
  static async begin(names, processes) {
    const conversation = Object.assign(new Conversation(), { names, processes });
    await conversation.post(1);
    for (const [place, name] of names.entries()) await processes[place].accept(name, conversationAddress(names, name));
    return conversation;
  }

  /** Begins a conversation of `size` members, each in a process of its own. */
  static async apart(machine, size) {
    const names = newNames(size);
    return Conversation.begin(names, await Promise.all(names.map((name) => Agents.start(machine, [name]))));
  }

  /** Writes `count` posts, one after the other, and waits until the first `present` members have them. */
  async post(count, present = this.names.length) {
    const [author] = this.names;
    await this.processes[0].post(author, Array(count).fill(conversationAddress(this.names, author)));
    this.#posts += count;
    for (let place = 1; place < present; place += 1) await this.reaches(place);
  }

  /** Waits until a member other than the author has every post. */
  reaches(place) {
    return this.processes[place].waitForAcknowledged(this.names[place], this.#posts);
  }

  stop() {
    return Promise.all(this.processes.map((agents) => agents.stop()));
  }
}
