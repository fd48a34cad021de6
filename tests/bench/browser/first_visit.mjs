// Counts the network trips of a new user's first visit, from the navigation until her first post is at the other member.
//
// A time divided by a link's delay would include work, which differs between machines. So the links run in lockstep: they hold what the
// browser sends until every process is quiet, and then let it all pass, with its answers. That is one trip.

import { Relay } from "../../support/relay.mjs";
import { until } from "../../support/until.mjs";
import { loginOf } from "../../support/users.mjs";
import { BUILDS, inTurns, reportBuilds } from "../support/builds.mjs";
import { isQuick } from "../support/figures.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const TURNS = isQuick ? 1 : 2;
const TRIPS_MAX = 30;

/** Runs in the other member's process. */
const hasReceived = async (endpoint, text) =>
  (await Array.fromAsync(endpoint.inbox())).some(({ message }) => message.content[0].text === text);

/** The browser's links to the site and to the backend. */
class Lockstep {
  #relays;
  #releases;
  /** The files that the browser has asked for since the last step. */
  #files = [];

  constructor(site, backend) {
    this.#relays = [site, backend];
    this.#releases = this.#relays.map((relay) => relay.holdSent());
    site.editRequest = (text) => {
      this.#files.push(/\w+\.\w+/.exec(text)?.[0]);
      return text;
    };
  }

  get isHolding() {
    return this.#relays.some(({ events }) => events.some(({ what }) => what === "sends"));
  }

  /** Lets pass what the browser has sent so far. Returns the files and calls among that. */
  step() {
    const calls = [...this.#files.splice(0), ...this.#relays.flatMap((relay) => relay.calls)];
    for (const relay of this.#relays) relay.events = [];
    for (const release of this.#releases) release();
    this.#releases = this.#relays.map((relay) => relay.holdSent());
    return calls;
  }

  /** Lets everything pass from now on. */
  [Symbol.dispose]() {
    for (const release of this.#releases) release();
  }
}

async function countTrips(machine, browser, build) {
  const visitor = crypto.randomUUID();
  const other = await machine.member(undefined, { credential: await loginOf(`host-${visitor}`) });
  const firstPost = { to: `user:host-${visitor}`, text: "Hello" };
  const otherProcesses = [other.process, ...machine.deployment.runtimes()].map(({ pid }) => pid);

  using relays = new DisposableStack();
  const linkTo = async (url) => relays.adopt(await Relay.start(url), (relay) => relay.stop());
  // A new link is a new origin, for which the browser has cached and stored nothing.
  const site = await linkTo(browser.siteUrl);
  const backend = await linkTo(machine.url);
  await using tab = await browser.newTab({ site: site.url, url: backend.url });
  using links = new Lockstep(site, backend);

  async function stepUntilReceived() {
    console.error(`the trips of a first visit with the ${build.name} build:`);
    for (let trips = 0; trips <= TRIPS_MAX; trips += 1) {
      await until("a call, or the post", () => links.isHolding || other.run(hasReceived, firstPost.text));
      await browser.quiet(otherProcesses);
      if (await other.run(hasReceived, firstPost.text)) return trips;
      console.error(`${String(trips + 1).padStart(6)}  ${links.step().join(", ") || "frames on a socket"}`);
    }
    throw new Error(`the first post has not arrived after ${TRIPS_MAX} trips`);
  }

  const loaded = tab.load({ page: "chat", build, token: await loginOf(visitor), firstPost });
  const [trips] = await Promise.all([stepUntilReceived(), loaded]);
  return trips;
}

export async function visit(machine) {
  await using browser = await ReadersBrowser.launch(machine.url, { builds: BUILDS });
  const turns = await inTurns(TURNS, BUILDS, (build) => countTrips(machine, browser, build));
  reportBuilds("a first visit, until its first post is at the other member", turns, (trips) => trips, "trips", {
    goal: 9,
  });
}
