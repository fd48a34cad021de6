// Tests that an endpoint recovers when its page is killed right after any durable commit.
//
// Many pairs of agents send a post. The first pair's store stops after one commit, the second's after two, and so on.
// One set of pairs stops the author, and another stops the receiver. Then the pages are reloaded.
//
// A recovery has more commits than there are pairs. So after a reload, each store stops again after as many commits as
// there are pairs, until every pair has finished before its next stop. Together the stops cover any number of commits.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { EndpointPage } from "../support/endpoints.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

/**
 * The number of pairs per side. A post takes 4 to 8 commits per member, and a recovery with a post 15 to 35.
 * It takes fewer if messages arrive together. More pairs cost more agents, and fewer cost more reloads.
 */
const PAIRS = 10;

/** The minimum number of crash points per side for a meaningful test. No post takes fewer commits. */
const PLACES_MIN = 3;

/**
 * The same for a recovery: one more than a sweep that ends at the first reload can reach. A higher minimum would test
 * the machine's timing, which decides how many messages share a commit.
 */
const RECOVERY_PLACES_MIN = PAIRS + 1;

/** Far more reloads than a recovery needs, unless each reload makes it start over. */
const RELOADS_MAX = 10;

/** The timeout for all pairs together, which share one machine. */
const ALL_SOON_MS = 90_000;

/** The pause between two looks at all pairs. Each look reads every agent's store, and so slows the agents down. */
const ALL_POLL_MS = 2_000;

describe("a page that ends after a commit", () => {
  const state = temporaryFolder();
  const pages = [];
  /** `author` sends and `other` receives. `ending` names the side whose store stops. */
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
      // A reload ends all agents of a page, so the agents that stop get their own pages.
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
  /** Whether the receiver got every post, and has acknowledged those delivered since the reload. */
  const isTaken = ({ posts, given }, { taken }) =>
    new Set([...given, ...taken].map(({ postId }) => postId)).size === posts &&
    taken.every(({ isAcknowledged }) => isAcknowledged);

  /** Waits until `is` returns true for every pair and the state of its two agents. */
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

  /** Checks that one page's deliveries hold no post twice, and none that was acknowledged on an earlier page. */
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
    // Before the agents open, because they resume their work at once.
    await page.stop(names.map((name) => [name, PAIRS]));
    await page.join(...names);
    await Promise.all(unsent.map((pair) => post(pair, text)));
  };

  /** Checks that both agents have exactly the sent posts, and that none is delivered after its acknowledgment. */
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
    // With 40 agents on a busy machine, a publish can stay unconfirmed for 10 s. Its post is certified later.
    // A reloaded author has no send under way.
    const isSent = ["sent", "delivery-pending", undefined].includes(author.sent.at(-1));
    return isSent && author.posts === pair.posts && other.posts === pair.posts && isTaken(pair, other);
  };

  /**
   * Sends a post in every pair, and reloads the pages of stopped stores until every pair is done without a stop.
   * Checks that each side has stopped at least `placesMin` times.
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
      // Otherwise a late commit could stop a store that nobody reloads.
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
  test("a first post is certified and delivered once, whichever commit its author or the other member ended after", async () => {
    await round("begin", PLACES_MIN);
  });

  // CONV-N01, CONV-G17, CONV-M04, CONV-D11
  test("so is a post after it, its acknowledgment included", async () => {
    await round("go on", PLACES_MIN);
  });

  // CONV-N01, CONV-G17, CONV-J01, CONV-J06
  test("so is one after the Router has become another instance, whichever commit of the recovery a member ended after", async () => {
    const { port } = new URL(suite.deployment.url);
    await round("under another instance", RECOVERY_PLACES_MIN, async () => {
      await suite.deployment.stop();
      suite.deployment = await Deployment.start({ state: state.path, port, variables: { CONCLAVE_RESTORED: "once" } });
    });
  });
});
