// Enforces the budgets for the round trips of opening an endpoint and of certifying a post, with a deployment on
// another origin. `tests/bench/trips.mjs` times the same scenarios.

import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import { assertWithinBudgets, RAISED_LIMITS, WITHOUT_PINGS } from "../support/counting/budget.mjs";
import { countTrips } from "../support/counting/lockstep.mjs";
import { CACHEABLE, PAGES, writePages } from "../support/counting/site.mjs";
import { Group, openNewAgent } from "../support/counting/trip_scenarios.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { serve } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";

describe("an endpoint's round trips", () => {
  const suite = inBrowser({ shards: 1, variables: { ...RAISED_LIMITS, ...WITHOUT_PINGS } });
  const { tabs, peer, send } = tabHelpers(suite);
  const folder = temporaryFolder();
  let site;
  let relay;
  let route;
  before(async () => {
    await writePages(folder.path, { pages: { agents: PAGES.agents }, isCounted: true });
    site = await serve(folder.path, CACHEABLE);
  });
  after(async () => {
    await site?.stop();
    folder.remove();
  });
  beforeEach(async () => {
    relay = await Relay.start(suite.deployment.url);
    route = { url: suite.deployment.url, relay };
  });
  afterEach(() => relay.stop());

  async function newPage() {
    const page = await suite.browser.newPage();
    await page.goto(`${site.url}/agents.html`);
    return page;
  }

  /** Returns a link that runs its work in lockstep, and fails if that takes more than `budget` round trips. */
  const within = (t, what, budget) => async (work) => {
    const trips = await countTrips([relay], work);
    assertWithinBudgets(t, { [what]: trips.length }, { [what]: budget }, trips.join("\n"));
    return trips;
  };

  /** Opens a group without workers, so that its members share one compiled module. */
  const openGroup = (page, size) => Group.open(page, route, size, { worker: false });

  async function checkLaterPosts(t, group) {
    await group.accept();
    await group.postAfterQuietMinutes(within(t, "a post after five quiet minutes", 3), within(t, "a post", 3));
  }

  test("a new agent opens in one round trip, and receives an invitation in two", async (t) => {
    const page = await newPage();
    const [calls] = await openNewAgent(page, route, within(t, "opening", 1));
    assert.deepEqual(calls.split(", ").sort(), [
      "1 GET Subscribe",
      "1 POST GetInstance",
      "1 POST GetSigner",
      "1 POST Register",
      "2 POST GetConfiguration",
    ]);
    await openNewAgent(page, route, within(t, "opening and receiving an invitation", 2), { isInvited: true });
  });

  test("a pair's first post takes four round trips, and later ones three, even after quiet minutes", async (t) => {
    const group = await Group.open(await newPage(), route, 2);
    const trips = await within(t, "the first post", 4)(() => group.post());
    assert.match(trips.at(-1), /socket Publish/);
    await checkLaterPosts(t, group);
  });

  test("the first post among four takes five round trips, or six if its author must ask for the topic", async (t) => {
    const page = await newPage();
    const asking = await openGroup(page, 4);
    await within(t, "the first post, if the author must ask", 6)(() => asking.post(3));
    const group = await openGroup(page, 4);
    await within(t, "the first post", 5)(() => group.post(0));
    await checkLaterPosts(t, group);
  });

  test("a post among ten takes three round trips, and never waits for fresh Registry keys", async (t) => {
    const page = await newPage();
    const group = await openGroup(page, 10);
    await group.post();
    let refreshes = 0;
    // Leave the requests for the keys unanswered.
    await page.route("**/GetSigner", () => (refreshes += 1));
    await checkLaterPosts(t, group);
    assert.ok(refreshes > 0, "the quiet minutes should make the keys due for a refresh");
  });

  test("the client falls back to HTTP headers and SubscribeStatic if the deployment lacks head frames", async () => {
    relay.editRequest = (text) => text.replace("; format=grpc-web", "").replace("conclave.calls, ", "");
    const [page] = await tabs(1, "newer", { url: relay.url });
    await send(await peer("newer-peer"), "agent:newer", "hello");
    assert.ok(relay.calls.includes("OPTIONS Publish") && !relay.calls.includes("socket Publish"));
    assert.ok((await page.evaluate(async () => (await window.endpoint.statistics()).subscribeStatic)) > 0);
  });
});
