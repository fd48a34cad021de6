// Repeatedly kills two agents with SIGKILL at random moments while they exchange posts. With CONCLAVE_TEST_SCALE=40,
// the 1,000 kills take about 15 minutes.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Machine, texts } from "../support/machine.mjs";
import { chooseSeed, seededRandom } from "../support/random.mjs";
import { scaled } from "../support/scale.mjs";
import { until } from "../support/until.mjs";

const ROUNDS = scaled(1);

/**
 * The number of kills in one round. Each round uses two new agents, so that kills also interrupt store creation,
 * registration and the first post.
 */
const KILLS_PER_ROUND = 25;

const machine = new Machine();
before(() => machine.start());
afterEach(() => machine.stopChildren());
after(() => machine.stop());

/**
 * Acknowledges every message and, if `other` is given, posts to that agent in an endless loop, recording each event in
 * a journal file. Runs in a member's process.
 */
const talk = async (endpoint, other) => {
  const note = (...entry) =>
    process.getBuiltinModule("node:fs").appendFileSync(`${endpoint.name}.journal`, `${entry.join(" ")}\n`);
  void (async () => {
    for await (const { id, message, acknowledge } of endpoint.messages()) {
      note("heard", message.content[0].text, id);
      await acknowledge();
      note("acknowledged", message.content[0].text, id);
    }
  })();
  while (other) {
    const text = `${endpoint.name}/${crypto.randomUUID()}`;
    await endpoint.send(`agent:${other}`, text).then(
      () => note("sent", text),
      ({ code }) => note(code, text),
    );
  }
};

const isQuiet = async (endpoint) =>
  (await endpoint.inbox().next()).done && (await endpoint.conversations())[0].unfinished === 0;

for (let round = 0; round < ROUNDS; round += 1) {
  // CONV-N03
  test(`no post is lost or duplicated across ${KILLS_PER_ROUND} kills (round ${round + 1})`, async (t) => {
    const names = [`left-${round}`, `right-${round}`];
    const draw = seededRandom(chooseSeed());
    let killsLeft = KILLS_PER_ROUND;
    let startMs = 300;
    const members = await Promise.all(
      names.map(async (name, side) => {
        while (killsLeft-- > 0) {
          const begin = performance.now();
          const member = machine.startMember(name);
          void member.run(talk, names[1 - side]);
          // A quarter of the kills happen during startup. The rest come later, after a delay scaled to this machine's
          // startup time.
          const hitsStart = draw(4) === 0;
          const fraction = draw(1_000) / 1_000;
          if (!hitsStart) startMs = await member.opened.then(() => performance.now() - begin);
          await setTimeout(fraction * startMs * (hitsStart ? 1 : 3));
          assert.equal(await member.kill(), null, member.stderr);
        }
        const member = await machine.member(name);
        await member.run(talk);
        return member;
      }),
    );
    const history = await until(
      "both members to have the same, complete history",
      async () => {
        const read = () => Promise.all(members.map((member, side) => member.run(texts, `agent:${names[1 - side]}`)));
        const [left] = await read();
        for (const member of members) assert.ok(await member.run(isQuiet));
        assert.deepEqual(await read(), [left, left]);
        return left;
      },
      120_000,
    );
    t.diagnostic(`${history.length} posts`);
    assert.equal(new Set(history).size, history.length);
    for (const name of names) {
      const journal = fs
        .readFileSync(machine.file(`${name}.journal`), "utf8")
        .trim()
        .split("\n")
        .map((line) => line.split(" "));
      const heard = new Map();
      const acknowledged = new Set();
      for (const [event, text, id] of journal) {
        if (event === "heard") {
          assert.ok(!acknowledged.has(text), `${text} came again after its acknowledgment`);
          assert.equal(id, heard.get(text) ?? id);
          heard.set(text, id);
        } else if (event === "acknowledged") acknowledged.add(text);
        else assert.equal(history.includes(text), event === "sent", `${event} ${text}`);
      }
      assert.deepEqual(
        [...heard.keys()],
        history.filter((text) => !text.startsWith(name)),
      );
    }
  });
}
