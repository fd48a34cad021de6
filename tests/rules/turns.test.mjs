// In which order `serve` works on messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Turns } from "../../target/client-package/dist/rules/serve/turns.js";

/** A message is named by its sender and a number, such as `ann 1`, and perhaps its conversation: `ann 1 team`. `ann:a` is a device. */
class Desk {
  now = 0;
  /** The running steps, by the name of their message. */
  running = new Map();
  #sequence = 0;

  constructor(concurrency = 1) {
    this.turns = new Turns(concurrency, 1_000);
  }

  add(rank, ...names) {
    for (const name of names) {
      const [sender, , conversation = sender] = name.split(" ");
      this.turns.add({ name, sender, conversation, sequence: this.#sequence++ }, rank);
    }
    return this;
  }

  /** Starts what can start. Checks and finishes end at once, except those of the messages in `slow`. Returns who is being handled. */
  settle(slow = /^$/) {
    for (let turn; (turn = this.turns.start(this.now)); ) {
      if (turn.step === "handle" || slow.test(turn.job.name)) this.running.set(turn.job.name, turn);
      else if (turn.step === "check") this.turns.advance(turn.job, "handle", /^\w+(?=:)/.exec(turn.job.name)?.[0]);
      else this.turns.done(turn.job);
    }
    return [...this.running].flatMap(([name, { step }]) => (step === "handle" ? [name] : []));
  }

  /** Ends a running step with a method of `Turns`. */
  end(name, method, argument) {
    const { job } = this.running.get(name);
    this.running.delete(name);
    return this.turns[method](job, argument);
  }

  /** Handles one message at a time, and returns their order. */
  order(slow) {
    const names = [];
    for (let name; ([name] = this.settle(slow)), name; names.push(name)) this.end(name, "advance", "finish");
    return names;
  }
}

test("a flooding sender delays another by one handler, in however many conversations it writes", () => {
  const desk = new Desk().add("known", "eve 1", "eve 2", "eve 3 a", "eve 4 b", "ann 1", "ann 2");
  assert.deepEqual(desk.order(), ["eve 1", "ann 1", "eve 3 a", "ann 2", "eve 4 b", "eve 2"]);
});

test("the ranks take turns, preferred and known senders first, so neither a crowd nor a known sender starves the others", () => {
  const desk = new Desk().add("stranger", "s1 1", "s2 1", "s3 1").add("known", "ann 1", "ann 2", "ann 3");
  assert.deepEqual(desk.add("preferred", "boss 1").order(), [
    "boss 1",
    "ann 1",
    "s1 1",
    "ann 2",
    "s2 1",
    "ann 3",
    "s3 1",
  ]);
});

test("senders who keep coming back do not overtake one who waits", () => {
  const desk = new Desk().add("known", "ann 1", "eve 1", "ann 2");
  desk.end(desk.settle()[0], "advance", "finish");
  desk.end(desk.settle()[0], "advance", "finish");
  assert.deepEqual(desk.add("known", "mal 1").order(), ["ann 2", "mal 1"]);
});

test("one sender and one conversation each take only one slot, and a conversation keeps its order", () => {
  const desk = new Desk(4).add("known", "ann 1 team", "ann 2 team", "bob 1 team", "ann 3", "cem 1");
  assert.deepEqual(desk.settle(), ["ann 1 team", "cem 1"]);
  const inTeam = desk.order().filter((name) => name.endsWith("team"));
  assert.deepEqual(inTeam, ["ann 1 team", "ann 2 team", "bob 1 team"]);
});

test("strangers' lookups are limited, and no known sender waits for them", () => {
  const desk = new Desk().add("stranger", ...Array.from({ length: 9 }, (_, at) => `s${at} 1`));
  assert.deepEqual([desk.settle(/^s/), desk.running.size], [[], 4]);
  assert.deepEqual(desk.add("known", "ann 1", "ann 2").order(/^s/), ["ann 1", "ann 2"]);
});

test("a failing message holds up only its sender's later ones there, and comes again ever more rarely", () => {
  const desk = new Desk().add("known", "eve 1 team", "eve 2 team", "ann 1 team", "eve 3");
  const waits = [desk.end(desk.settle()[0], "fail", desk.now)];
  assert.deepEqual(desk.order(), ["ann 1 team", "eve 3"]);
  assert.equal(desk.turns.isBusy, false);
  while (waits.length < 2_000) {
    desk.now = desk.turns.dueAt - 1;
    assert.deepEqual(desk.settle(), []);
    desk.now += 1;
    waits.push(desk.end(desk.settle()[0], "fail", desk.now));
  }
  assert.deepEqual([...waits.slice(0, 3), waits.at(-1)], [1_000, 2_000, 4_000, 300_000]);
  desk.now = desk.turns.dueAt;
  desk.end(desk.settle()[0], "advance", "finish");
  assert.deepEqual([desk.settle(), desk.end("eve 2 team", "fail", desk.now)], [["eve 2 team"], 1_000]);
});

test("a failed handler is checked again, and a failed reply does not run the handler again", () => {
  const desk = new Desk().add("known", "ann 1");
  const stepAfterFailure = () => {
    desk.now += desk.end("ann 1", "fail", desk.now);
    desk.settle(/ann/);
    return desk.running.get("ann 1").step;
  };
  desk.settle();
  assert.equal(stepAfterFailure(), "check");
  desk.end("ann 1", "advance", "finish");
  desk.settle(/ann/);
  assert.equal(stepAfterFailure(), "finish");
});

test("a release ends the wait of a held message, and not that of a failed one", () => {
  const desk = new Desk().add("known", "ann 1", "bob 1");
  desk.settle(/./);
  desk.end("ann 1", "hold", 0);
  desk.end("bob 1", "fail", 0);
  desk.turns.release();
  assert.deepEqual(desk.order(), ["ann 1"]);
});

test("a message that is read twice is handled once", () => {
  const desk = new Desk().add("known", "ann 1");
  desk.turns.add({ name: "again", sender: "ann", conversation: "ann", sequence: 0 }, "known");
  assert.deepEqual([desk.order(), desk.turns.isBusy, desk.turns.dueAt], [["ann 1"], false, Infinity]);
});

test("a user with many devices delays another by one handler", () => {
  const desk = new Desk().add("known", "eve:a 1", "eve:b 1", "eve:c 1", "eve:a 2", "ann:a 1", "ann:a 2");
  assert.deepEqual(desk.order(), ["eve:a 1", "ann:a 1", "eve:b 1", "ann:a 2", "eve:c 1", "eve:a 2"]);
  assert.equal(desk.turns.isBusy, false);
});

test("a step does not look at the other conversations that wait", () => {
  const turns = new Turns(1, 1_000);
  let looks = 0;
  for (let at = 0; at < 1_000; at++) {
    const job = { sender: `${at}`, conversation: `${at}` };
    turns.add(Object.defineProperty(job, "sequence", { get: () => ((looks += 1), at) }), "known");
  }
  looks = 0;
  turns.done(turns.start(0).job);
  assert.ok(looks < 10, `${looks} looks`);
});

test("the devices of one user take one slot for checks, so slow checks of theirs delay nobody else", () => {
  const desk = new Desk();
  for (const [sequence, sender] of ["ann:a", "ann:b", "ann:c", "ann:d"].entries())
    desk.turns.add({ name: sender, sender, conversation: sender, sequence: 100 + sequence }, "known", "ann");
  assert.deepEqual(desk.add("known", "ben 1").settle(/^ann/), ["ben 1"]);
  assert.deepEqual([...desk.running.keys()], ["ann:a", "ben 1"]);
});
