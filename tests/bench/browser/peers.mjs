// The other members of a reader's conversation. They run in Node, so that their work is not the browser's.

import { loginToken } from "../../support/users.mjs";

/** The text of a conversation's post with this number, from 1. It has 100 bytes. */
export const postText = (number) => `Post ${number} `.padEnd(100, "x");

/** Runs in a member's process. */
const acknowledgeAll = (endpoint) => {
  void (async () => {
    for await (const { acknowledge } of endpoint.messages()) await acknowledge();
  })();
};

/** Runs in the author's process. Each post has a context, as a person's has. */
const sendAll = async (endpoint, { address, texts, until, pauseMs }, { withContext }) => {
  for (const text of texts) {
    await endpoint.send(address, withContext(text, { at: await endpoint.checkedNow(), after: null }), { until });
    if (pauseMs) await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
};

export class Peers {
  /** The conversation's address for the reader. */
  address;
  /** How many posts were written. The first member writes all of them. */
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
   * Writes the first post, which needs the reader's `tab`. Then all accept the conversation, because a stranger's posts
   * are slowed down.
   */
  async begin(tab) {
    await tab.call("registered");
    await this.post(1);
    await tab.call("accept");
    await this.#runInAllMembers((endpoint, address) => endpoint.accept(address), this.#ownAddress);
  }

  /** Writes `count` posts, one after the other. */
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
