// Runs real endpoints that connect to a `CountedDeployment` through a relay, so that a post's cost is counted on both
// the client and the server. The entry point is `Members.countPosts`.

/** @import * as client from "@conclave/client" */
/** @import { CountedDeployment } from "./counted_deployment.mjs" */
import { temporaryFolder } from "../deployment.mjs";
import { Relay } from "../relay.mjs";
import { until } from "../until.mjs";
import { waitForQuietLinks } from "./lockstep.mjs";
import { Endpoint } from "./users.mjs";

const AUTHOR = "alice";
export const FOUR = [AUTHOR, "bob", "carol", "dave"];
/** @type {client.Address} */
const GROUP = `group:${FOUR}`;

export class Members {
  #deployment;
  #relay;
  #folder = temporaryFolder();
  /** @type {Record<string, client.Endpoint>} The open endpoints, by name. */
  #endpoints = {};

  /**
   * Calls `use` with a new `Members` on `deployment`, closes its endpoints afterwards, and returns the result of `use`.
   * @template T @param {CountedDeployment} deployment @param {(members: Members) => Promise<T>} use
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

  /** @param {CountedDeployment} deployment @param {Relay} relay */
  constructor(deployment, relay) {
    this.#deployment = deployment;
    this.#relay = relay;
  }

  /**
   * Starts a group of four, then sends `count` more posts and returns each one's counts in the format of `#count`.
   * @param {number} count
   */
  async countPosts(count) {
    for (const name of FOUR) await this.#open(name);
    await this.#post();
    for (const name of FOUR.slice(1)) await this.#endpoints[name].accept(GROUP);
    await this.#count(() => this.#post());
    const posts = [];
    while (posts.length < count) posts.push(await this.#count(() => this.#post()));
    return posts;
  }

  /**
   * Gives the author more conversations until there are `conversations`, closes every endpoint, and returns the counts
   * for reopening the author's. Call it after `countPosts`.
   * @param {number} conversations
   */
  async countStart(conversations) {
    await Promise.all(
      Array.from({ length: conversations - 1 }, async (_, number) => {
        const name = `partner-${number}`;
        const place = { store: ":memory:", storageName: crypto.randomUUID() };
        await using partner = await Endpoint.open({ url: this.#deployment.url, name, ...place });
        await this.#endpoints[AUTHOR].send(partner.address, "Hello");
        await partner.settled({ quietMs: 0 });
      }),
    );
    await waitForQuietLinks([this.#relay]);
    await this.#closeEndpoints();
    return this.#count(async () => {
      await this.#open(AUTHOR);
      await this.#endpoints[AUTHOR].settled();
    });
  }

  /**
   * Runs `work` and waits for everything that it has caused. Returns the deployment's counts plus `clients`, which has
   * the list of calls that the endpoints made and the number of connections that they used.
   * @param {() => Promise<void>} work
   */
  async #count(work) {
    this.#relay.events = [];
    const objects = await this.#deployment.count(() => work().then(() => waitForQuietLinks([this.#relay])));
    return { ...objects, clients: { calls: this.#relay.calls, connections: this.#relay.usedConnections } };
  }

  async #post() {
    const postsOf = async (/** @type {string} */ name) =>
      (await this.#endpoints[name].conversations()).find(({ address }) => address === GROUP)?.posts ?? 0;
    const before = await postsOf(AUTHOR);
    await this.#endpoints[AUTHOR].send(GROUP, "x".repeat(100));
    for (const name of FOUR) await until("the post", async () => (await postsOf(name)) > before);
  }

  /** @param {string} name */
  async #open(name) {
    const store = `${this.#folder.path}/${name}.db`;
    this.#endpoints[name] = await Endpoint.open({ url: this.#relay.url, name, store });
  }

  async #closeEndpoints() {
    await Promise.all(Object.values(this.#endpoints).map((endpoint) => endpoint.close()));
    this.#endpoints = {};
  }
}
