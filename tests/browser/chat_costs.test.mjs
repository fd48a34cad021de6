// Enforces the budgets of an app with a login and `<Chat>`: the round trips of a typed post and of a first visit, and
// the browser API calls for receiving a post and for typing. There is no added latency, because the links run in
// lockstep.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { assertWithinBudgets, median, RAISED_LIMITS, WITHOUT_PINGS } from "../support/counting/budget.mjs";
import { countOfKind, formatCallCounts, KINDS } from "../support/counting/call_counts.mjs";
import { ChatPair, SEND_ACTIONS, TYPED_POST_TRIPS } from "../support/counting/chat_pair.mjs";
import { skipTime } from "../support/counting/clocks.mjs";
import { countFirstVisit, FIRST_VISIT_TRIPS } from "../support/counting/first_visit.mjs";
import { waitUntilQuiet } from "../support/counting/quiet.mjs";
import { countReceivedPosts, RECEIVED_POST_BUDGETS } from "../support/counting/received_post.mjs";
import { CACHEABLE, PAGES, writePages } from "../support/counting/site.mjs";
import { Tab } from "../support/counting/tab.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { serve } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

describe("the costs of a chat", () => {
  const suite = inBrowser({ shards: 1, variables: { ...WITH_USERS, ...RAISED_LIMITS, ...WITHOUT_PINGS } });
  const folder = temporaryFolder();
  let site;
  before(async () => {
    await writePages(folder.path, { pages: { chat: PAGES.chat }, isCounted: true });
    site = await serve(folder.path, CACHEABLE);
  });
  after(async () => {
    await site?.stop();
    folder.remove();
  });

  const newTab = async (urls) =>
    new Tab(await suite.browser.newPage(), { site: site.url, url: suite.deployment.url, ...urls });

  test("a typed post shows in the reader's chat after one round trip, whatever the pause before sending", async (t) => {
    const relays = [await Relay.start(suite.deployment.url), await Relay.start(suite.deployment.url)];
    t.after(() => relays.forEach((relay) => relay.stop()));
    // Over HTTP/2, concurrent calls share a connection. The relay has only HTTP/1.1, so it must not charge for another.
    for (const relay of relays) relay.connectionTrips = 0;
    const withToken = await newTab({ url: relays[0].url });
    await withToken.load({ page: "chat", token: await loginToken("ann") });
    // The relay adds this user's login to each request, as a browser adds a cookie, so the page has no `credential`.
    const header = `authorization: Bearer ${await loginToken("ben")}\r\n`;
    relays[1].editRequest = (text) => text.replace(/ HTTP\/1\.1\r\n/, `$&${header}`);
    const withCookie = await newTab({ url: relays[1].url });
    await withCookie.load({ page: "chat" });
    const pairs = {
      token: new ChatPair(withToken, withCookie, relays),
      cookie: new ChatPair(withCookie, withToken, relays),
    };
    await pairs.token.begin();

    const counts = {};
    const calls = {};
    for (const [login, pauseSeconds, action] of [
      ["token", 3, "pressing Enter"],
      ["token", 65, "clicking Send"],
      ["cookie", 3, "clicking Send"],
      ["cookie", 65, "pressing Enter"],
    ]) {
      const text = await pairs[login].type();
      for (const { page } of [withToken, withCookie]) await skipTime(page, pauseSeconds * 1_000);
      const scenario = `${action} after ${pauseSeconds} s, with a ${login}`;
      calls[scenario] = await pairs[login].countTrips(text, SEND_ACTIONS[action]);
      counts[scenario] = calls[scenario].length;
    }
    const expected = Object.fromEntries(Object.keys(counts).map((scenario) => [scenario, TYPED_POST_TRIPS]));
    assert.deepEqual(counts, expected, `round trips: ${JSON.stringify(calls, null, 2)}`);
  });

  test("a first visit delivers a post within its budget of round trips, without a CORS preflight", async (t) => {
    const trips = await countFirstVisit({ site: site.url, url: suite.deployment.url }, newTab);
    assertWithinBudgets(t, { trips: trips.length }, { trips: FIRST_VISIT_TRIPS }, trips.join("\n"));
    assert.doesNotMatch(trips.join("\n"), /OPTIONS/);
  });

  /** Opens a new user's page, checks the calls for the posts that it receives, and returns its tab. */
  async function checkReceivedPosts(t, page) {
    const isBare = page === "bare";
    const tab = await newTab();
    await tab.load({ page: "chat", token: await loginToken(`${page}-reader`), bare: isBare });
    const posts = await countReceivedPosts(tab, { url: suite.deployment.url, isBare, count: 5 });
    const countOf = (kind) => {
      const perPost = posts.map((calls) => countOfKind(calls, kind));
      return RECEIVED_POST_BUDGETS[page][kind] === 0 ? Math.max(...perPost) : median(perPost);
    };
    const counts = Object.fromEntries(Object.keys(KINDS).map((kind) => [kind, countOf(kind)]));
    assertWithinBudgets(t, counts, RECEIVED_POST_BUDGETS[page], formatCallCounts(posts.flat(), posts.length));
    return tab;
  }

  test("a bare endpoint receives a post within its budgets of messages, transactions and requests", async (t) => {
    await checkReceivedPosts(t, "bare");
  });

  test("a chat receives a post, and saves 40 typed characters, within its budgets of browser API calls", async (t) => {
    const tab = await checkReceivedPosts(t, "chat");
    const { clock, keyboard } = tab.page;
    await tab.page.locator(".conclave-field > textarea").focus();
    await clock.pauseAt(await tab.page.evaluate(() => Date.now()));
    for (let typed = 0; typed < 40; typed += 1) {
      await keyboard.press("x");
      await clock.runFor(200);
    }
    await until("the draft to be saved", () => tab.call("hasSavedDraft"));
    await waitUntilQuiet();
    const calls = await tab.takeCalls();
    // A draft is saved at the first keystroke and then every two seconds, which makes five commits. The budget allows
    // one more.
    const saves = countOfKind(calls, "readwrite");
    assertWithinBudgets(t, { saves }, { saves: 6 }, formatCallCounts(calls, 1));
  });
});
