// The other members of the measured reader's conversation. They run in Node, so that their work does not count towards
// the browser's.

import { postText } from "../../support/counting/users.mjs";
import { loginToken } from "../../support/users.mjs";

/** Acknowledges every message in the background. Runs in a member's process. */
const acknowledgeAll = (endpoint) => {
  void (async () => {
    for await (const { acknowledge } of endpoint.messages()) await acknowledge();
  })();
};

/** Sends each text with a context, like a post written by a person. Runs in the author's process. */
const sendAll = async (endpoint, { address, texts, until, pauseMs }, { withContext }) => {
  for (const text of texts) {
    await endpoint.send(address, withContext(text, { at: await endpoint.checkedNow(), after: null }), { until });
    if (pauseMs) await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
};

export class Peers {
  /** The address that the reader uses for the conversation. */
  address;
  /** The number of posts sent so far. The first member sends all of them. */
  posts = 0;
  #members;
  #ownAddress;

  /** Starts `count` members for a conversation with the agent `reader`. */
  static async start(machine, reader, count) {
    const peers = new Peers();
    const names = Array.from({ length: count }, (_, index) => `${reader}-peer-${index}`);
    const group = `group:${[reader, ...names].sort()}`;
    peers.address = count === 1 ? `agent:${names[0]}` : group;
    peers.#ownAddress = count === 1 ? `agent:${reader}` : group;
    peers.#members = await Promise.all(names.map((name) => machine.member(name)));
    await peers.#runInAllMembers(acknowledgeAll);
    return peers;
  }

  /** Starts a device of `user`, for a conversation with the agent at `readerAddress`. */
  static async startUser(machine, user, readerAddress) {
    const peers = new Peers();
    peers.#ownAddress = readerAddress;
    peers.#members = [await machine.member(undefined, { credential: await loginToken(user) })];
    [peers.address] = await peers.#runInAllMembers((endpoint) => endpoint.address);
    return peers;
  }

  /**
   * Sends the first post, which requires the reader's `tab` to be open. Every member then accepts the conversation,
   * because posts from strangers are throttled.
   */
  async begin(tab) {
    await tab.call("registered");
    await this.post(1);
    await tab.call("accept");
    await this.#runInAllMembers((endpoint, address) => endpoint.accept(address), this.#ownAddress);
  }

  /** Sends `count` posts, one after the other. */
  async post(count, { until = "certified", pauseMs = 0 } = {}) {
    const texts = Array.from({ length: count }, () => postText((this.posts += 1)));
    await this.#members[0].run(sendAll, { address: this.#ownAddress, texts, until, pauseMs });
  }

  /** Resolves when no member has anything left to send. */
  settled() {
    return this.#runInAllMembers((endpoint) => endpoint.settled({ quietMs: 250 }));
  }

  #runInAllMembers(work, argument) {
    return Promise.all(this.#members.map((member) => member.run(work, argument)));
  }
}
