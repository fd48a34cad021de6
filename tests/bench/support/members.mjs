// Real endpoints that reach a `CountedDeployment` through a relay, so that both ends of a post are counted. Start at
// `Members.countPosts`.

import { Endpoint } from "../../../target/client-package/dist/node.js";
import { temporaryFolder } from "../../support/deployment.mjs";
import { Relay } from "../../support/relay.mjs";
import { until } from "../../support/until.mjs";

const AUTHOR = "alice";
export const FOUR = [AUTHOR, "bob", "carol", "dave"];

export class Members {
  #deployment;
  #relay;
  #folder = temporaryFolder();
  /** The open endpoints, by name. */
  #endpoints = new Map();

  /** Returns what `use(members)` returns, and closes the members. */
  static async on(deployment, use) {
    const members = new Members(deployment, await Relay.start(deployment.url));
    try {
      return await use(members);
    } finally {
      await members.#closeEndpoints();
      members.#relay.stop();
      members.#folder.remove();
    }
  }

  constructor(deployment, relay) {
    this.#deployment = deployment;
    this.#relay = relay;
  }

  /** Begins a group of `names`, in alphabetical order and with the author first. */
  async begin(names) {
    for (const name of names) if (!this.#endpoints.has(name)) await this.#open(name);
    await this.#post(names);
    for (const name of names.slice(1)) await this.#endpoints.get(name).accept(`group:${names}`);
  }

  /** Begins a group of four, and returns the sums for `posts` later posts, as `#count` does. */
  async countPosts(posts) {
    await this.begin(FOUR);
    await this.#post(FOUR);
    return this.#count(async () => {
      for (let done = 0; done < posts; done += 1) await this.#post(FOUR);
    });
  }

  /**
   * Closes every endpoint, and counts the author's next start. The counts may include the end of the old connections.
   */
  async countStart() {
    await this.#closeEndpoints();
    return this.#count(async () => {
      await this.#open(AUTHOR);
      await this.#endpoints.get(AUTHOR).settled();
      await this.#relay.idle();
    });
  }

  /**
   * Returns the deployment's counts, and as `clients` the list of the endpoints' calls and the number of connections
   * that they sent on.
   */
  async #count(work) {
    this.#relay.events = [];
    const objects = await this.#deployment.count(work);
    return { ...objects, clients: { calls: this.#relay.calls, connections: this.#relay.usedConnections } };
  }

  async #post(names) {
    const group = `group:${names}`;
    const postsOf = async (name) =>
      (await this.#endpoints.get(name).conversations()).find(({ address }) => address === group)?.posts ?? 0;
    const before = await postsOf(AUTHOR);
    await this.#endpoints.get(AUTHOR).send(group, "x".repeat(100));
    for (const name of names) await until("the post", async () => (await postsOf(name)) > before);
    await this.#relay.idle();
  }

  async #open(name) {
    const store = `${this.#folder.path}/${name}.db`;
    this.#endpoints.set(name, await Endpoint.open({ url: this.#relay.url, name, store }));
  }

  async #closeEndpoints() {
    await Promise.all(this.#endpoints.values().map((endpoint) => endpoint.close()));
    this.#endpoints.clear();
  }
}
