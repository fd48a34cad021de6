// Counts the network round trips of a new user's first visit, from navigation until the other member has received the
// user's first post.

/** @import { Tab } from "./tab.mjs" */
import { Relay } from "../relay.mjs";
import { loginToken } from "../users.mjs";
import { countTrips } from "./lockstep.mjs";
import { openUser } from "./users.mjs";

/** The budget for a first visit, in round trips. */
export const FIRST_VISIT_TRIPS = 9;

/**
 * Visits the chat page of `build` at `site`, with the deployment at `url`. `newTab` opens an empty tab that uses the
 * given URLs instead. Returns the round trips in the format of `countTrips`.
 * @param {{ site: string, url: string, build?: { name: string } }} target
 * @param {(urls: { site: string, url: string }) => Promise<Tab>} newTab
 */
export async function countFirstVisit({ site, url, build }, newTab) {
  const visitor = crypto.randomUUID();
  await using host = await openUser(url, `host-${visitor}`);
  const firstPost = { to: `user:host-${visitor}`, text: "Hello" };
  const token = await loginToken(visitor);

  // Each new relay is a new origin, so the browser has no cache or storage for it.
  const relays = [await Relay.start(site), await Relay.start(url)];
  try {
    // Leave out the TCP and TLS handshakes, because no client can avoid them on a first visit.
    for (const relay of relays) relay.connectionTrips = 0;
    await using tab = await newTab({ site: relays[0].url, url: relays[1].url });
    return await countTrips(
      relays,
      () => tab.load({ page: "chat", build, token, firstPost }),
      async () => (await Array.fromAsync(host.inbox())).length > 0,
    );
  } finally {
    for (const relay of relays) relay.stop();
  }
}
