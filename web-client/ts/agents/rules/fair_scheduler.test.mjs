// Tests the order in which `serve` processes messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FairScheduler } from "./fair_scheduler.ts";

const HANDLING = ["handle", "recover"];

/**
 * Drives a `FairScheduler` with named messages. A name consists of the sender, a number and optionally the
 * conversation, as in `ann 1` or `ann 1 team`. The sender `ann:a` is a device of the user `ann`.
 */
class Driver {
  now = 0;
  /** The running steps, keyed by message name. */
  running = new Map();
  /** The names of the messages whose handler was interrupted by a crash. */
  interrupted = new Set();
  #sequence = 0;

  constructor(concurrency = 1) {
    this.scheduler = new FairScheduler(concurrency, 1_000);
  }

  add(rank, ...names) {
    for (const name of names) {
      const [sender, , conversation = sender] = name.split(" ");
      this.scheduler.add({ name, sender, conversation, sequence: this.#sequence++ }, rank);
    }
    return this;
  }

  /**
   * Starts every runnable step and returns the names of the messages now being handled. `check` and `finish` steps
   * complete immediately, unless the message's name matches `slow`.
   */
  settle(slow = /^$/) {
    for (let turn; (turn = this.scheduler.startNext(this.now)); ) {
      const { name } = turn.job;
      const next = this.interrupted.has(name) ? "recover" : "handle";
      if (HANDLING.includes(turn.step) || slow.test(name)) this.running.set(name, turn);
      else if (turn.step === "check") this.scheduler.advance(turn.job, next, /^\w+(?=:)/.exec(name)?.[0]);
      else this.scheduler.complete(turn.job);
    }
    return [...this.running].flatMap(([name, { step }]) => (HANDLING.includes(step) ? [name] : []));
  }

  /** Ends the running step of the message `name` by calling the given `FairScheduler` method. */
  end(name, method, argument) {
    const { job } = this.running.get(name);
    this.running.delete(name);
    return this.scheduler[method](job, argument);
  }

  /** Handles the queued messages one at a time and returns their names in the order handled. */
  order(slow) {
    const names = [];
    for (let name; ([name] = this.settle(slow)), name; names.push(name)) this.end(name, "advance", "finish");
    return names;
  }
}

test("a sender who floods several conversations delays another sender by only one handler call", () => {
  const driver = new Driver().add("known", "eve 1", "eve 2", "eve 3 a", "eve 4 b", "ann 1", "ann 2");
  assert.deepEqual(driver.order(), ["eve 1", "ann 1", "eve 3 a", "ann 2", "eve 4 b", "eve 2"]);
});

test("preferred, known and unknown senders take turns in that order, so no rank starves", () => {
  const driver = new Driver().add("stranger", "s1 1", "s2 1", "s3 1").add("known", "ann 1", "ann 2", "ann 3");
  assert.deepEqual(driver.add("preferred", "boss 1").order(), [
    "boss 1",
    "ann 1",
    "s1 1",
    "ann 2",
    "s2 1",
    "ann 3",
    "s3 1",
  ]);
});

test("a newly arrived sender does not overtake a sender who is already waiting", () => {
  const driver = new Driver().add("known", "ann 1", "eve 1", "ann 2");
  driver.end(driver.settle()[0], "advance", "finish");
  driver.end(driver.settle()[0], "advance", "finish");
  assert.deepEqual(driver.add("known", "mal 1").order(), ["ann 2", "mal 1"]);
});

test("each sender and each conversation uses at most one slot, and conversations stay in order", () => {
  const driver = new Driver(4).add("known", "ann 1 team", "ann 2 team", "bob 1 team", "ann 3", "cem 1");
  assert.deepEqual(driver.settle(), ["ann 1 team", "cem 1"]);
  const inTeam = driver.order().filter((name) => name.endsWith("team"));
  assert.deepEqual(inTeam, ["ann 1 team", "ann 2 team", "bob 1 team"]);
});

test("at most four checks of strangers run concurrently, and they do not block known senders", () => {
  const driver = new Driver().add("stranger", ...Array.from({ length: 9 }, (_, at) => `s${at} 1`));
  assert.deepEqual([driver.settle(/^s/), driver.running.size], [[], 4]);
  assert.deepEqual(driver.add("known", "ann 1", "ann 2").order(/^s/), ["ann 1", "ann 2"]);
});

test("a failed message backs off exponentially, blocking only its sender in that conversation", () => {
  const driver = new Driver().add("known", "eve 1 team", "eve 2 team", "ann 1 team", "eve 3");
  const waits = [driver.end(driver.settle()[0], "fail", driver.now)];
  assert.deepEqual(driver.order(), ["ann 1 team", "eve 3"]);
  assert.equal(driver.scheduler.isBusy, false);
  while (waits.length < 2_000) {
    driver.now = driver.scheduler.nextRetryAt - 1;
    assert.deepEqual(driver.settle(), []);
    driver.now += 1;
    waits.push(driver.end(driver.settle()[0], "fail", driver.now));
  }
  assert.deepEqual([...waits.slice(0, 3), waits.at(-1)], [1_000, 2_000, 4_000, 300_000]);
  driver.now = driver.scheduler.nextRetryAt;
  driver.end(driver.settle()[0], "advance", "finish");
  assert.deepEqual([driver.settle(), driver.end("eve 2 team", "fail", driver.now)], [["eve 2 team"], 1_000]);
});

test("a failed handler is retried from the check step, and a failed reply from the finish step", () => {
  const driver = new Driver().add("known", "ann 1");
  const stepAfterFailure = () => {
    driver.now += driver.end("ann 1", "fail", driver.now);
    driver.settle(/ann/);
    return driver.running.get("ann 1").step;
  };
  driver.settle();
  assert.equal(stepAfterFailure(), "check");
  driver.end("ann 1", "advance", "finish");
  driver.settle(/ann/);
  assert.equal(stepAfterFailure(), "finish");
});

test("releaseHeld() resumes a held message but not a failed one", () => {
  const driver = new Driver().add("known", "ann 1", "bob 1");
  driver.settle(/./);
  driver.end("ann 1", "hold", 0);
  driver.end("bob 1", "fail", 0);
  driver.scheduler.releaseHeld();
  assert.deepEqual(driver.order(), ["ann 1"]);
});

test("a message held for a device backs off to daily retries, and runs at once on releaseHeld()", () => {
  const driver = new Driver().add("known", "ann 1");
  for (let count = 0; count < 20; count++) {
    driver.now = count === 0 ? 0 : driver.scheduler.nextRetryAt;
    driver.settle(/./);
    driver.end("ann 1", "holdForDevice", driver.now);
  }
  assert.equal(driver.scheduler.nextRetryAt - driver.now, 86_400_000);
  driver.scheduler.releaseHeld();
  assert.deepEqual(driver.order(), ["ann 1"]);
});

test("a message that is added twice is handled once", () => {
  const driver = new Driver().add("known", "ann 1");
  driver.scheduler.add({ name: "again", sender: "ann", conversation: "ann", sequence: 0 }, "known");
  assert.deepEqual(
    [driver.order(), driver.scheduler.isBusy, driver.scheduler.nextRetryAt],
    [["ann 1"], false, Infinity],
  );
});

test("a user with many devices delays another user by only one handler call", () => {
  const driver = new Driver().add("known", "eve:a 1", "eve:b 1", "eve:c 1", "eve:a 2", "ann:a 1", "ann:a 2");
  assert.deepEqual(driver.order(), ["eve:a 1", "ann:a 1", "eve:b 1", "ann:a 2", "eve:c 1", "eve:a 2"]);
  assert.equal(driver.scheduler.isBusy, false);
});

test("starting and completing a job does not scan the other waiting conversations", () => {
  const scheduler = new FairScheduler(1, 1_000);
  let looks = 0;
  for (let at = 0; at < 1_000; at++) {
    const job = { sender: `${at}`, conversation: `${at}` };
    scheduler.add(Object.defineProperty(job, "sequence", { get: () => ((looks += 1), at) }), "known");
  }
  looks = 0;
  scheduler.complete(scheduler.startNext(0).job);
  assert.ok(looks < 10, `${looks} looks`);
});

test("a user's devices share one check slot, so their slow checks do not block other senders", () => {
  const driver = new Driver();
  for (const [sequence, sender] of ["ann:a", "ann:b", "ann:c", "ann:d"].entries())
    driver.scheduler.add({ name: sender, sender, conversation: sender, sequence: 100 + sequence }, "known", "ann");
  assert.deepEqual(driver.add("known", "ben 1").settle(/^ann/), ["ben 1"]);
  assert.deepEqual([...driver.running.keys()], ["ann:a", "ben 1"]);
});

test("interrupted messages are recovered one at a time, leaving other slots free for new messages", () => {
  const driver = new Driver(2).add("known", "ann 1", "ben 1", "cem 1");
  driver.interrupted = new Set(["ann 1", "ben 1", "cem 1"]);
  assert.deepEqual(driver.settle(), ["ann 1"]);
  assert.deepEqual(driver.add("known", "dan 1", "eve 1").settle(), ["ann 1", "dan 1"]);
  driver.end("dan 1", "advance", "finish");
  assert.deepEqual(driver.settle(), ["ann 1", "eve 1"]);
  driver.end("ann 1", "advance", "finish");
  assert.deepEqual(driver.settle(), ["eve 1", "ben 1"]);
});

test("an interrupted message waits for a free slot and keeps its place in its conversation", () => {
  const driver = new Driver().add("known", "ann 1", "ben 1 team", "cem 1 team");
  driver.interrupted.add("ben 1 team");
  assert.deepEqual(driver.settle(), ["ann 1"]);
  assert.deepEqual(driver.order(), ["ann 1", "ben 1 team", "cem 1 team"]);
});
