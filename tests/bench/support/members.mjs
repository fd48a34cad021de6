// Runs real endpoints that connect to a `CountedDeployment` through a relay, so that a post's cost is counted on both
// the client and the server. The entry point is `Members.countPosts`.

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

  /**
   * Calls `use` with a new `Members` on `deployment`, closes its endpoints afterwards, and returns the result of `use`.
   */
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

  /** Starts a group conversation between `names`, which must be in alphabetical order with the author first. */
  async begin(names) {
    for (const name of names) if (!this.#endpoints.has(name)) await this.#open(name);
    await this.#post(names);
    for (const name of names.slice(1)) await this.#endpoints.get(name).accept(`group:${names}`);
  }

  /** Starts a group of four, then sends `posts` more posts and returns their total counts in the format of `#count`. */
  async countPosts(posts) {
    await this.begin(FOUR);
    await this.#post(FOUR);
    return this.#count(async () => {
      for (let done = 0; done < posts; done += 1) await this.#post(FOUR);
    });
  }

  /**
   * Closes every endpoint, then returns the counts for reopening the author's endpoint. They may include the closing of
   * the old connections.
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
   * Runs `work` and returns the deployment's counts plus `clients`, which has the list of calls that the endpoints made
   * and the number of connections that they used.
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
