// The scenarios whose round trips `browser/trips.test.mjs` counts and `bench/trips.mjs` times. Each takes a `link`, and
// passes it the work to be measured. That work resolves with its duration in milliseconds.

/** @import { Page } from "playwright-core" */
/** @import { Address, EndpointOptions } from "@conclave/client" */
/** @import { Relay } from "../relay.mjs" */
import { lookUp, sortMembers } from "../private_topics.mjs";
import { until } from "../until.mjs";
import { skipTime } from "./clocks.mjs";
import { waitForQuietLinks } from "./lockstep.mjs";
import { Endpoint } from "./users.mjs";

/** @template T @typedef {(work: () => Promise<number>) => Promise<T>} Link */
/** @typedef {{ url: string, relay: Relay }} Route A deployment's URL, and the relay through which a page reaches it. */

/** An idle period long enough for the agent's proof and the Registry's keys to be due for renewal. */
const QUIET_SECONDS = 310;

let lastName = 0;
const newName = () => `agent-${(lastName += 1)}`;

/** The members of one conversation, which all run in one page. */
export class Group {
  #page;
  #relay;
  #names;

  /**
   * Opens `size` new agents in `page`, which must have loaded `agents.html`.
   * @param {Page} page @param {Route} route @param {number} size @param {Pick<EndpointOptions, "worker">} [options]
   */
  static async open(page, { url, relay }, size, { worker } = {}) {
    const members = [];
    for (const name of Array.from({ length: size }, newName)) {
      await page.evaluate(
        async (own) => {
          const endpoint = (window.endpoints[own.name] = await window.Endpoint.open(own));
          void (async () => {
            for await (const delivery of endpoint.messages()) await delivery.acknowledge();
          })();
        },
        { url: relay.url, name, worker },
      );
      members.push(await lookUp(url, name));
    }
    const names = sortMembers(members).map((member) => Reflect.get(member, "name"));
    return new Group(page, relay, names);
  }

  /** @param {Page} page @param {Relay} relay @param {string[]} names */
  constructor(page, relay, names) {
    this.#page = page;
    this.#relay = relay;
    this.#names = names;
  }

  /**
   * Sends a post, and returns how many milliseconds it takes until the author sees it certified. The members at places
   * 0 and 1 can compute a group's topic, and the others must ask for it.
   */
  post(authorPlace = 0) {
    const author = this.#names[authorPlace];
    return this.#page.evaluate(
      async ([name, to]) => {
        const start = performance.now();
        await window.endpoints[name].send(to, "a short chat message");
        return performance.now() - start;
      },
      /** @type {const} */ ([author, this.#addressAt(author)]),
    );
  }

  /** Makes every member accept the conversation, because posts from strangers are throttled. */
  async accept() {
    for (const own of this.#names)
      await this.#page.evaluate(
        ([name, address]) => window.endpoints[name].accept(address),
        /** @type {const} */ ([own, this.#addressAt(own)]),
      );
  }

  /**
   * Measures a post after a simulated idle period of `QUIET_SECONDS`. The deployment's clock cannot be changed, so the
   * relay first makes that clock appear to lag, and the endpoints' clocks then jump forward to the real time.
   * `earlierLink` can measure the ordinary post that precedes the idle period.
   * @template T @param {Link<T>} link @param {Link<unknown>} [earlierLink]
   */
  async postAfterQuietMinutes(link, earlierLink = (work) => work()) {
    this.#relay.clockLagSeconds = QUIET_SECONDS;
    await earlierLink(() => this.post());
    await waitForQuietLinks([this.#relay]);
    this.#relay.clockLagSeconds = 0;
    this.#relay.closeHttpConnections();
    await skipTime(this.#page, QUIET_SECONDS * 1_000);
    return link(() => this.post());
  }

  /** @param {string} own @returns {Address} */
  #addressAt(own) {
    const names = this.#names;
    return names.length === 2 ? `agent:${names.find((name) => name !== own)}` : `group:${names.toSorted()}`;
  }
}

/**
 * Measures opening a new agent in `page`. With `isInvited`, an agent whose link has no delay invites the new one as
 * soon as its name is registered, and the measurement lasts until the invitation arrives.
 * @template T @param {Page} page @param {Route} route @param {Link<T>} link
 */
export async function openNewAgent(page, { url, relay }, link, { isInvited = false } = {}) {
  const name = newName();
  await using neighbour = isInvited ? await Endpoint.open({ url, name: newName(), store: ":memory:" }) : undefined;
  const open = () =>
    page.evaluate(
      async ([options, awaitsInvitation]) => {
        const start = performance.now();
        const endpoint = await window.Endpoint.open({ ...options, accept: "none" });
        if (!awaitsInvitation) return performance.now() - start;
        for await (const { kind } of endpoint.events({ signal: AbortSignal.timeout(30_000) })) {
          if (kind === "invitation") return performance.now() - start;
        }
        throw new Error("the invitation did not arrive");
      },
      /** @type {const} */ ([{ url: relay.url, name }, isInvited]),
    );
  const invite = async () => {
    if (!neighbour) return;
    await until("the registration", () => relay.calls.includes("POST Register"));
    // In lockstep, polling for the name while its registration is buffered would keep the processes from becoming idle.
    await relay.sentMayPass;
    await until("the name", () => neighbour.isRegistered(`agent:${name}`));
    await neighbour.send(`agent:${name}`, "hello", { until: "stored" });
  };
  // Exclude the TCP and TLS handshakes, because no client can avoid them on a first visit.
  const { connectionTrips } = relay;
  relay.connectionTrips = 0;
  try {
    return await link(async () => (await Promise.all([open(), invite()]))[0]);
  } finally {
    relay.connectionTrips = connectionTrips;
  }
}
