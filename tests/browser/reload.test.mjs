// Tests that an endpoint recovers when its page is killed right after any durable commit.
//
// Many pairs of agents each send a post. To simulate a crash, the first pair's store stops after one commit, the
// second's after two, and so on. In one set of pairs the author's store stops, and in another the receiver's. The pages
// are then reloaded.
//
// A recovery takes more commits than there are pairs, so one reload cannot cover them all. After each reload, every
// store therefore stops again after `PAIRS` commits. This repeats until every pair finishes before its next stop, so
// the stops together cover any number of commits.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { EndpointPage } from "../support/endpoints.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

/**
 * The number of agent pairs per side. A post takes 4 to 8 commits per member, and a recovery followed by a post takes
 * 15 to 35, with fewer commits when messages arrive together. More pairs require more agents, while fewer pairs require
 * more reloads.
 */
const PAIRS = 10;

/**
 * The minimum number of crash points per side for the test to be meaningful. Every post takes at least this many
 * commits.
 */
const PLACES_MIN = 3;

/**
 * The minimum number of crash points per side for a recovery: one more than can be reached before the first reload. A
 * higher minimum would depend on the machine's timing, which determines how many messages share a commit.
 */
const RECOVERY_PLACES_MIN = PAIRS + 1;

/** The limit on reloads per round. A recovery needs far fewer, unless each reload makes it start over. */
const RELOADS_MAX = 10;

/** The timeout for waiting on all pairs at once. It is generous because they share one machine. */
const ALL_SOON_MS = 90_000;

/** The interval for polling all pairs. Each poll reads every agent's store, which slows the agents down. */
const ALL_POLL_MS = 2_000;

describe("a page that is killed after a commit", () => {
  const state = temporaryFolder();
  const pages = [];
  /** The agent pairs. In each pair, `author` sends, `other` receives, and `ending` names the side whose store stops. */
  const pairs = [];
  const suite = inBrowser({ state: state.path });

  before(async () => {
    for (const ending of ["author", "other"]) {
      const group = Array.from({ length: PAIRS }, (_, number) => ({
        ending,
        author: `a-${ending}-${number}`,
        other: `b-${ending}-${number}`,
        posts: 0,
        given: [],
      }));
      pairs.push(...group);
      // A reload kills every agent in a page, so the agents whose stores stop get their own pages.
      for (const side of ["author", "other"]) {
        pages.push({ names: group.map((pair) => pair[side]), side, ends: side === ending });
      }
    }
    await Promise.all(
      pages.map(async (opened) => {
        opened.page = await EndpointPage.open(suite.browser, suite.deployment.url);
        await opened.page.join(...opened.names);
      }),
    );
  });
  after(() => state.remove());

  const pageOf = (name) => pages.find(({ names }) => names.includes(name)).page;
  const post = ({ author, other }, text) => pageOf(author).send(author, `agent:${other}`, text);
  /** Returns whether the receiver has received every post and acknowledged those delivered since the reload. */
  const isTaken = ({ posts, given }, { taken }) =>
    new Set([...given, ...taken].map(({ postId }) => postId)).size === posts &&
    taken.every(({ isAcknowledged }) => isAcknowledged);

  /**
   * Waits until the predicate `is` returns true for every pair. It is called with the pair and the states of its two
   * agents.
   */
  const everyPair = async (what, is) => {
    let waiting;
    await until(
      `every pair to ${what}`,
      async () => {
        const seen = Object.assign({}, ...(await Promise.all(pages.map(({ page }) => page.pictures()))));
        waiting = pairs
          .filter((pair) => !is(pair, seen[pair.author], seen[pair.other]))
          .map((pair) => [pair, seen[pair.author], seen[pair.other]]);
        return waiting.length === 0;
      },
      ALL_SOON_MS,
      ALL_POLL_MS,
    ).catch((error) => {
      throw new Error(`${error.message}: ${JSON.stringify(waiting)}`);
    });
  };

  /**
   * Asserts that no post was delivered twice within one page load, or redelivered after being acknowledged in an
   * earlier one.
   */
  const assertTakenOnce = ({ other, given }, taken) => {
    const again = taken.map(({ postId }) => postId);
    assert.equal(new Set(again).size, again.length, `${other} is given nothing twice by one page`);
    for (const { postId, isAcknowledged } of given) {
      assert.ok(!isAcknowledged || !again.includes(postId), `${other} is given again what it took`);
    }
  };

  /** Reloads a page and reopens its agents, whose stores stop again after `PAIRS` commits. */
  const reload = async ({ page, names }, text) => {
    const taken = await page.leave();
    const unsent = [];
    for (const pair of pairs) {
      if (names.includes(pair.other)) {
        assertTakenOnce(pair, taken[pair.other]);
        pair.given.push(...taken[pair.other]);
      }
      // A post that was not recorded before the reload counts as never sent.
      if (names.includes(pair.author) && (await page.recorded(pair.author)) !== pair.posts) unsent.push(pair);
    }
    // Schedule the stops before opening the agents, because they resume their work immediately.
    await page.stop(names.map((name) => [name, PAIRS]));
    await page.join(...names);
    await Promise.all(unsent.map((pair) => post(pair, text)));
  };

  /**
   * Asserts that both agents of each pair have exactly the posts that were sent, and that no post was redelivered after
   * its acknowledgment.
   */
  const agree = () =>
    Promise.all(
      pairs.map(async (pair) => {
        const { author, other, posts } = pair;
        const [own, theirs, { taken, ended }] = await Promise.all([
          pageOf(author).history(author, `agent:${other}`),
          pageOf(other).history(other, `agent:${author}`),
          pageOf(other).agent(other),
        ]);
        assert.equal(own.length, posts);
        assert.deepEqual(own, theirs, `${author} and ${other} hold one history`);
        assert.equal(ended, undefined);
        assertTakenOnce(pair, taken);
      }),
    );

  const hasStoppedOrIsDone = (pair, author, other) => {
    if ({ author, other }[pair.ending].hasStopped) return true;
    // With 40 agents on a busy machine, a publish can stay unconfirmed for 10 s, in which case its post is certified
    // later. An author that has been reloaded has no send in progress.
    const isSent = ["sent", "delivery-pending", undefined].includes(author.sent.at(-1));
    return isSent && author.posts === pair.posts && other.posts === pair.posts && isTaken(pair, other);
  };

  /**
   * Sends a post in every pair, then reloads the pages with stopped stores until every pair finishes without stopping.
   * Asserts that each side stopped at least `placesMin` times.
   */
  const round = async (text, placesMin, meanwhile = () => undefined) => {
    const ending = pages.filter(({ ends }) => ends);
    await Promise.all(ending.map(({ page, names }) => page.stop(names.map((name, number) => [name, number + 1]))));
    await meanwhile();
    for (const pair of pairs) pair.posts += 1;
    await Promise.all(pairs.map((pair) => post(pair, text)));
    const places = { author: 0, other: 0 };
    for (let reloads = 0; ; reloads++) {
      await everyPair("end or be done", hasStoppedOrIsDone);
      // Cancel the remaining stops, or a late commit could stop a store that is never reloaded.
      const stopped = await Promise.all(ending.map(({ page }) => page.cancelStops()));
      if (stopped.flat().length === 0) break;
      assert.ok(reloads < RELOADS_MAX, `${stopped.flat()} still stop after ${reloads} reloads`);
      for (const [at, { side }] of ending.entries()) places[side] += stopped[at].length;
      await Promise.all(ending.filter((_, at) => stopped[at].length > 0).map((opened) => reload(opened, text)));
    }
    await agree();
    assert.ok(places.author >= placesMin && places.other >= placesMin, JSON.stringify(places));
  };

  // CONV-N01, CONV-G17, CONV-M04, CONV-D11
  test("a first post is certified and delivered once, even if either member crashes after any commit", async () => {
    await round("begin", PLACES_MIN);
  });

  // CONV-N01, CONV-G17, CONV-M04, CONV-D11
  test("a later post is certified and acknowledged once, even if either member crashes after any commit", async () => {
    await round("go on", PLACES_MIN);
  });

  // CONV-N01, CONV-G17, CONV-J01, CONV-J06
  test("a post is delivered once even if either member crashes after any commit of a Router recovery", async () => {
    const { port } = new URL(suite.deployment.url);
    await round("under another instance", RECOVERY_PLACES_MIN, async () => {
      await suite.deployment.stop();
      suite.deployment = await Deployment.start({ state: state.path, port, variables: { CONCLAVE_RESTORED: "once" } });
    });
  });
});
