// Counts the network round trips of a new user's first visit, from navigation until the other member has received the
// user's first post.

import { Relay } from "../../support/relay.mjs";
import { loginToken } from "../../support/users.mjs";
import { BUILDS, measureAlternately, reportBuilds } from "../support/builds.mjs";
import { fewestTrips, Lockstep } from "../support/lockstep.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const GOAL_TRIPS = 9;

/** Returns whether the inbox contains a post with this text. Runs in the other member's process. */
const hasReceived = async (endpoint, text) =>
  (await Array.fromAsync(endpoint.inbox())).some(({ message }) => message.content[0].text === text);

async function countTrips(machine, browser, build) {
  const visitor = crypto.randomUUID();
  const other = await machine.member(undefined, { credential: await loginToken(`host-${visitor}`) });
  const firstPost = { to: `user:host-${visitor}`, text: "Hello" };

  using relays = new DisposableStack();
  const linkTo = async (url) => relays.adopt(await Relay.start(url), (relay) => relay.stop());
  // Each new relay is a new origin, so the browser has no cache or storage for it.
  const site = await linkTo(browser.siteUrl);
  const backend = await linkTo(machine.url);
  // Leave out the TCP and TLS handshakes, because no client can avoid them on a first visit.
  for (const relay of [site, backend]) relay.connectionTrips = 0;
  await using tab = await browser.newTab({ site: site.url, url: backend.url });
  using links = new Lockstep(site, backend);

  console.error(`the trips of a first visit with the ${build.name} build:`);
  const loaded = tab.load({ page: "chat", build, token: await loginToken(visitor), firstPost });
  const [trips] = await Promise.all([links.stepUntil(() => other.run(hasReceived, firstPost.text)), loaded]);
  return trips;
}

export async function measureFirstVisit(machine) {
  await using browser = await ReadersBrowser.launch(machine.url, { builds: BUILDS });
  const turns = await measureAlternately(1, BUILDS, (build) =>
    fewestTrips(GOAL_TRIPS, () => countTrips(machine, browser, build)),
  );
  reportBuilds("a first visit, until its first post is at the other member", turns, (trips) => trips, "trips", {
    goal: GOAL_TRIPS,
  });
}
