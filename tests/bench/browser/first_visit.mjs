// Reports the round trips of a new user's first visit, so that `--against` can compare them between builds.

import { countFirstVisit, FIRST_VISIT_TRIPS } from "../../support/counting/first_visit.mjs";
import { BUILDS, measureAlternately, reportBuilds } from "../support/builds.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const GOAL_TRIPS = 9;

export async function measureFirstVisit(machine) {
  await using browser = await ReadersBrowser.launch(machine.url, { builds: BUILDS, isCounted: true });
  const turns = await measureAlternately(1, BUILDS, async (build) => {
    const trips = await countFirstVisit({ site: browser.siteUrl, url: machine.url, build }, (urls) =>
      browser.newTab(urls),
    );
    console.error(`the trips of a first visit with the ${build.name} build:\n${trips.join("\n")}`);
    return trips.length;
  });
  reportBuilds("a first visit, until its first post is at the other member", turns, (trips) => trips, "trips", {
    goal: GOAL_TRIPS,
    budget: FIRST_VISIT_TRIPS,
  });
}
