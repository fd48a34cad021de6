// Measures the time needed to send a post and to open an endpoint on a slow link. The endpoints run in Chromium.
// tests/bench/README.md explains the rows, and `browser/trips.test.mjs` counts their round trips. Set
// CONCLAVE_TIMELINE=1 to print the traffic of each row's median run.

import { launchOrdinary } from "../support/browser.mjs";
import { waitUntilQuiet } from "../support/counting/quiet.mjs";
import { PAGES, writePages } from "../support/counting/site.mjs";
import { Group, openNewAgent } from "../support/counting/trip_scenarios.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { serve } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { isQuick, report } from "./support/figures.mjs";

const TRIP_MS = 500;
const RUNS = isQuick ? 1 : 3;

const folder = temporaryFolder();
let deployment, relay, site, browser;

/** Opens the app in a new browser profile, and calls `use` with the page and its route to the deployment. */
async function inNewProfile(use) {
  await using page = await browser.newPage();
  await page.goto(`${site.url}/agents.html`);
  return await use(page, { url: deployment.url, relay });
}

/** Runs `work` on the slow link. Everything else runs without delay, to save time. */
async function onSlowLink(work) {
  // After a page loads in a new profile, Chromium stays busy for longer than it takes to open an endpoint.
  await waitUntilQuiet();
  await relay.idle();
  Object.assign(relay, { tripMs: TRIP_MS, events: [] });
  const startMs = performance.now();
  const result = await work();
  const events = [...relay.events];
  relay.tripMs = 0;
  return { result, startMs, events };
}

async function repeat(run) {
  const runs = [];
  while (runs.length < RUNS) runs.push(await run());
  return runs;
}

/** Reports the median time of `runs`, which are results of `onSlowLink`. */
function reportTime(what, goal, runs) {
  const { result, startMs, events } = runs.toSorted((a, b) => a.result - b.result)[Math.floor(runs.length / 2)];
  if (process.env.CONCLAVE_TIMELINE) {
    console.error(`\n${what}\n  trip  connection`);
    for (const event of events) {
      const trip = ((event.atMs - startMs) / TRIP_MS).toFixed(2).padStart(6);
      console.error(
        `${trip}  #${event.connection} ${event.what} ${event.bytes ? `${event.bytes} bytes` : ""} ${event.call ?? ""}`,
      );
    }
  }
  report({
    what,
    baseline: TRIP_MS,
    conclave: result,
    ratio: result / TRIP_MS,
    goal,
    isMoreBetter: false,
    unit: "ms",
    digits: 0,
  });
}

/** Reports the time of `run`, which must return the result of `onSlowLink`. `goal` is given in round trips. */
async function measure(what, goal, run) {
  reportTime(what, goal, await repeat(run));
}

function measureLaterPosts(size) {
  return inNewProfile(async (page, route) => {
    const group = await Group.open(page, route, size);
    await group.post();
    await group.accept();
    // Warm up, because WebAssembly starts unoptimised.
    await repeat(() => group.post());
    await measure(`a post, ${size} members`, 3.5, () => onSlowLink(() => group.post()));
    await measure(`a post after five quiet minutes, ${size} members`, 4, () => group.postAfterQuietMinutes(onSlowLink));
  });
}

const firstPost = (size, authorPlace) => () =>
  inNewProfile(async (page, route) => {
    const group = await Group.open(page, route, size);
    return onSlowLink(() => group.post(authorPlace));
  });

const opening = (options) => () => inNewProfile((page, route) => openNewAgent(page, route, onSlowLink, options));

try {
  deployment = await Deployment.start({ shards: 1, variables: { CONCLAVE_LIMITS_FACTOR: "100" } });
  relay = await Relay.start(deployment.url);
  await writePages(folder.path, { pages: { agents: PAGES.agents } });
  site = await serve(folder.path);
  browser = await launchOrdinary();
  for (const size of [2, 4, 10]) await measureLaterPosts(size);
  await measure("the first post, 2 members", 5, firstPost(2, 0));
  await measure("the first post, 4 members, if the author can compute the topic", 6, firstPost(4, 0));
  await measure("the first post, 4 members, if the author must ask for the topic", 6, firstPost(4, 3));
  await measure("opening a new device", 1.5, opening());
  await measure("opening a new device and receiving an invitation", 2.5, opening({ isInvited: true }));
} finally {
  await browser?.close();
  relay?.stop();
  await site?.stop();
  await deployment?.stop();
  folder.remove();
}
