// Runs many concurrent clients while the runtime is killed repeatedly, and checks that the history they record is
// consistent. Deliberately corrupted histories verify that the recording reaches the checkers in tests/sim intact.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { History, check, envelopeKey } from "../support/history/history.mjs";
import { Workload } from "../support/history/workload.mjs";
import { OPERATOR } from "../support/operator.mjs";
import { chooseSeed, seededRandom } from "../support/random.mjs";
import { scaled } from "../support/scale.mjs";

const KILLS = scaled(20);
const SHARDS = 16;

/** The maximum number of client events between two kills. */
const EVENTS_MAX = 80;

/** The minimum number of events of each kind, per kill, for a run to be meaningful. */
const ENOUGH = { publishes: 4, queries: 1, statuses: 0.3, frames: 1 };

describe("consistency of recorded client histories", () => {
  // API-201, API-202, API-203, API-220, API-222, API-224, API-254, API-284, API-287, API-288, API-289, API-291
  test(`envelopes keep their ids and order, and publishes stay atomic, across ${KILLS} crashes`, async () => {
    const state = temporaryFolder();
    const deployment = await Deployment.start({ state: state.path, shards: SHARDS, variables: OPERATOR });
    const history = new History();
    const seed = chooseSeed(1);
    const draw = seededRandom(seed);
    const kill = async () => {
      for (let number = 0; number < KILLS; number += 1) {
        await history.after(1 + draw(EVENTS_MAX));
        await deployment.killRuntime();
      }
      await history.after(EVENTS_MAX);
    };
    try {
      await new Workload(deployment.url, history, seed).run(kill());
      const seen = {
        publishes: history.publishes.length,
        queries: history.queries.length,
        statuses: history.statuses.length,
        frames: history.streams.flatMap(({ frames }) => frames).length,
      };
      assert.deepEqual(check(history), []);
      for (const [what, least] of Object.entries(ENOUGH)) {
        assert.ok(seen[what] >= least * KILLS, `too little happened: ${JSON.stringify(seen)}`);
      }
    } catch (error) {
      error.message += `\n${deployment.log.slice(-2_000)}`;
      throw error;
    } finally {
      await deployment.stop();
      state.remove();
    }
  });

  const meta = (id, hash = `${id}`, topic = "aa") => ({
    id: BigInt(id),
    topic,
    hash: hash.padStart(2, "0"),
    // Envelopes 2 and 3 belong to the same publish, so they share a timestamp.
    serverNs: BigInt(id === 3 ? 2 : id),
    expiryNs: 0n,
    isCommitOrProposal: false,
  });
  const published = (metas, invoked, returned) => ({
    keys: metas.map(envelopeKey),
    attempts: [{ invoked, returned, metas }],
  });

  /** Returns a valid history: three envelopes on two topics, with a query, a stream and a boundary. */
  const sound = () => {
    const history = new History();
    const one = meta(1);
    const two = meta(2);
    const other = meta(3, "3", "bb");
    history.publishes.push(published([one], 1, 2), published([two, other], 3, 4));
    history.statuses.push({ invoked: 5, returned: 6, boundary: 3n, lastAllocated: 3n });
    history.queries.push({
      invoked: 7,
      returned: 8,
      positions: [
        ["aa", 0n],
        ["bb", 0n],
      ],
      limit: 9,
      metas: [one, two, other],
      hasMore: false,
    });
    history.streams.push({ positions: [["aa", 0n]], targets: [2n], frames: [{ moment: 9, metas: [one, two] }] });
    history.logs.set("aa", [one, two]).set("bb", [other]);
    return history;
  };

  test("the checkers accept a valid history", () => {
    assert.deepEqual(check(sound()), []);
  });

  test("check() throws on a malformed history", () => {
    const history = sound();
    delete history.queries[0].metas;
    assert.throws(() => check(history), /missing field `metas`/);
  });

  const broken = {
    "one_copy: a topic contains the same envelope twice": (history) => history.logs.get("aa").push(meta(9, "1")),
    "prefix: a topic's ids are not in ascending order": (history) => history.logs.get("aa").reverse(),
    "one_copy: an envelope's metadata changes": (history) => {
      history.queries[0].metas[0] = { ...meta(1), serverNs: 7n };
    },
    "unique_ids: an envelope is renumbered": (history) => {
      history.streams[0].frames[0].metas[1] = meta(4, "2");
    },
    "unique_ids: two topics share an id": (history) => {
      history.logs.set("bb", [meta(2, "3", "bb")]);
    },
    "read_your_writes: an acknowledged envelope is lost": (history) => history.logs.get("aa").shift(),
    "one_copy: a publish response describes a different envelope": (history) => {
      history.publishes[0].attempts[0].metas = [meta(2)];
    },
    "all_or_nothing: half of a publish is stored": (history) => history.logs.set("bb", []),
    "all_or_nothing: the envelopes of one publish have different timestamps": (history) => {
      history.logs.get("bb")[0] = { ...meta(3, "3", "bb"), serverNs: 3n };
    },
    "real_time_order: a later publish has a lower id": (history) => {
      history.publishes.push(published([meta(0, "0", "cc")], 20, 21));
      history.logs.set("cc", [meta(0, "0", "cc")]);
    },
    "real_time_order: a stored envelope was never published": (history) => history.logs.set("cc", [meta(5, "5", "cc")]),
    "prefix: a page omits an envelope in its middle": (history) => history.queries[0].metas.shift(),
    "read_your_writes: a page ends before an envelope that was already visible": (history) =>
      history.queries[0].metas.pop(),
    "prefix: a page exceeds its limit": (history) => {
      history.queries[0].limit = 2;
    },
    "boundary: the boundary decreases": (history) =>
      history.statuses.push({ invoked: 10, returned: 11, boundary: 2n, lastAllocated: 3n }),
    "boundary: the boundary exceeds the last allocated id": (history) => {
      history.statuses[0].lastAllocated = 2n;
    },
    "boundary: a new envelope appears below the boundary": (history) => {
      history.statuses[0].returned = 2;
    },
    "boundary: a page omits an envelope below the boundary": (history) => history.queries[0].metas.pop(),
    "streams: a stream skips an envelope": (history) => history.streams[0].frames[0].metas.shift(),
    "streams: a stream repeats an envelope": (history) =>
      history.streams[0].frames.push({ moment: 10, metas: [meta(2)] }),
    "streams: a stream is out of order": (history) => history.streams[0].frames[0].metas.reverse(),
  };
  for (const [what, breaks] of Object.entries(broken)) {
    test(`the checkers reject an invalid history: ${what}`, () => {
      const history = sound();
      breaks(history);
      const [checker] = what.split(":");
      assert.ok(
        check(history).some((violation) => violation.startsWith(`${checker}:`)),
        `${check(history)}`,
      );
    });
  }
});
