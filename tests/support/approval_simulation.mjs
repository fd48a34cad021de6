// @ts-nocheck
// A seeded simulation of one approval, on the client's rules. Its statements have no signatures. Start at `simulate`.

import assert from "node:assert/strict";
import * as asked from "../../target/client-package/dist/rules/approvals/asked.js";
import { Planner, withdrawal } from "../../target/client-package/dist/rules/approvals/planner.js";
import { decisionProblem, outcomeProblem } from "../../target/client-package/dist/rules/approvals/outcome.js";
import * as received from "../../target/client-package/dist/rules/approvals/received.js";
import { seededRandom } from "./random.mjs";

export const SHOP = "agent:shop";

const iso = (ms) => new Date(ms).toISOString();

let statements = 0;
const checked = (agent, at, payload) => ({
  statement: { card: agent, payload: { version: 1, at: iso(at), ...payload }, jws: "" },
  hash: `hash ${(statements += 1)}`,
  agent,
});

export const requestTo = (to, { expiresAt, need = 1, editable = null }) =>
  checked(SHOP, 0, { kind: "request", key: "k", to, need, input: { euros: 9 }, editable, expiresAt: iso(expiresAt) });

export const decisionOn = ({ hash }, by, device, { verdict, edit = null, at = 0 }) =>
  checked(device, at, { kind: "decision", by, request: hash, verdict, edit, note: null });

export function endingOf({ hash }, { outcome, decisions, at }) {
  const payload = { kind: "outcome", request: hash, outcome, decisions: decisions.map((one) => one.hash) };
  return { outcome: checked(SHOP, at, payload), decisions };
}

const isRejection = (decision) => decision?.statement.payload.verdict === "reject";

/** Two processes of an asker share a store. They pause between any two operations, and crash. */
class World {
  now = 0;
  /** Counts the events, to say which of two came first. */
  tick = 0;
  /** No step fails any more. */
  isFair = false;
  recipients = new Map();
  /** `posts` is what the asker has posted and the device has not read. `notice` is the device's decision as the asker would read it. */
  devices = [];
  /** The users whose hello no pass has finished with. */
  hellos = [];
  processes = [];

  constructor(seed, mistake) {
    this.draw = seededRandom(Math.imul(seed, 2_654_435_761));
    this.mistake = mistake;
    // With many rejections, a team would hardly ever approve.
    this.decisionsPerRejection = this.pick([2, 20]);
    this.to = ["user:ann", "user:ben", "user:cem"].slice(0, 1 + this.draw(3));
    const need = 1 + this.draw(this.to.length);
    const editable = need === 1 ? { euros: { maximum: 9 } } : null;
    this.request = requestTo(this.to, { need, editable, expiresAt: 20_000 + this.draw(200_000) });
    this.asked = asked.newAsked(this.request, [], "app");
  }

  pick(list) {
    return list[this.draw(list.length)];
  }

  get isDue() {
    const indexes = [
      ...asked.indexesOfAsked(this.asked),
      ...[...this.recipients.values()].flatMap(asked.indexesOfRecipient),
    ];
    const { due } = asked.INDEX;
    return indexes.some((index) => index.startsWith(due) && Number.parseInt(index.slice(due.length)) <= this.now);
  }

  // The asker.

  /** Like `Reconciler.run`. */
  *pass(helloFrom) {
    const planner = new Planner(helloFrom);
    for (;;) {
      const [seen, readAt] = [this.asked, this.tick];
      yield;
      const stored = { asked: seen, recipients: [...this.recipients.values()] };
      const [steps, now] = [planner.steps(stored, this.now), this.now];
      if (steps.length === 0) return yield* this.finishPass(stored, planner.nextPass(stored, now));
      for (const step of steps) {
        yield;
        const isDone = (this.isFair || this.draw(12) > 0) && (yield* this.take(step, planner, seen, readAt));
        planner.record(step, isDone || this.mistake === `a failed ${step.kind} counts as done` ? "done" : "failed");
      }
    }
  }

  *finishPass(stored, next) {
    yield;
    this.asked = asked.withPass(this.asked, stored.asked, next);
    for (const seen of stored.recipients.filter(({ state }) => state.kind === "new")) {
      yield;
      this.changeRecipient(seen, (recipient) => asked.markProcessed(recipient, seen));
    }
  }

  /** Returns whether the step has succeeded. */
  *take(step, planner, seen, readAt) {
    const deviceOf = (agent) => this.devices.find((device) => device.agent === agent);
    for (const { device } of step.kind === "catch-up" ? step.recipients : []) {
      const { isUnreadable, barredAt } = deviceOf(device);
      if (isUnreadable && this.mistake !== "an unreadable conversation is skipped") return false;
      if (barredAt === Infinity || this.mistake !== "a barred device is not read") this.read(deviceOf(device));
    }
    if (step.kind === "end") this.end(seen, step.conclusion, readAt);
    if (step.kind === "add-recipient") this.changeRecipient(step.recipient, (recipient) => recipient);
    if (step.kind === "find-devices") {
      const own = this.devices.filter(({ user, barredAt }) => user === step.addressee && barredAt === Infinity);
      planner.found(
        step.addressee,
        own.map(({ agent }) => agent),
      );
    }
    for (const recipient of step.kind === "check" ? step.recipients : []) {
      const { barredAt, readAt } = deviceOf(recipient.device);
      if (barredAt <= (this.mistake === "the lookup is not fresh" ? readAt : this.tick))
        this.changeRecipient(recipient, asked.withoutApproval);
    }
    for (const kind of step.kind === "post" ? step.posts : []) {
      const device = deviceOf(step.device);
      if (!device.told.has(kind)) device.posts.push(kind === "outcome" ? seen.ending : this.request);
      device.told.add(kind);
      yield;
    }
    return true;
  }

  changeRecipient(recipient, change) {
    this.recipients.set(recipient.device, change(this.recipients.get(recipient.device) ?? recipient));
  }

  *withdraw() {
    const seen = this.asked;
    const conclusion = withdrawal(this.request, this.now);
    yield;
    if (seen.ending === undefined) this.end(seen, conclusion, this.tick);
  }

  /** `readAt` is when the process last read the store. */
  end(seen, conclusion, readAt) {
    const [before, ending] = [this.asked.ending, endingOf(this.request, conclusion)];
    this.asked = asked.withEnding(this.mistake === "the outcome is not stored atomically" ? seen : this.asked, ending);
    if (before !== undefined) return assert.equal(this.asked.ending, before, "a second outcome was stored");
    assert.equal(outcomeProblem({ request: this.request, ...ending }), undefined);
    const named = this.devices.filter(({ agent }) => ending.decisions.some((decision) => decision.agent === agent));
    const completeAt = Math.max(...named.map((device) => device.readAt));
    if (conclusion.outcome !== "approved" && conclusion.outcome !== "edited") return;
    assert.ok(!named.some(({ barredAt }) => barredAt < completeAt), "a barred device has approved");
    for (const device of this.devices) {
      assert.ok(!(device.rejectionReadAt < readAt), "a rejection that was read has lost");
      assert.ok(!(device.rejectedAt < completeAt), "a rejection that waited has lost");
    }
  }

  /** The asker reads a device's conversation. */
  read(device) {
    const [{ notice }, recipient] = [device, this.recipients.get(device.agent)];
    if (device.isUnreadable || notice === undefined || decisionProblem(this.request, notice) !== undefined) return;
    device.readAt ??= this.tick;
    if (isRejection(notice)) device.rejectionReadAt ??= this.tick;
    const forgets = this.mistake === "the asker does not copy a decision" && recipient.state.kind !== "discarded";
    this.changeRecipient(recipient, () =>
      asked.withDecision(forgets ? { ...recipient, state: { kind: "asked" } } : recipient, notice),
    );
  }

  /** Both processes end. The asker returns after some devices have decided. */
  goAway() {
    this.processes = [];
    for (let clicks = this.draw(4); clicks > 0 && this.devices.length > 0; clicks--)
      this.decide(this.pick(this.devices));
  }

  /** Lets one process take one operation. An idle one begins only what a hello or an index asks for. */
  work(slot) {
    const [helloFrom] = this.hellos;
    this.processes[slot] ??= helloFrom ? this.handleHello(helloFrom) : this.isDue ? this.pass() : undefined;
    if (this.processes[slot]?.next().done) this.processes[slot] = undefined;
  }

  *handleHello(hello) {
    yield* this.pass(hello.user);
    this.hellos = this.hellos.filter((other) => other !== hello);
  }

  // The devices.

  addDevice() {
    const [user, agent] = [this.pick(this.to), `agent:d${this.devices.length}`];
    const record = received.newReceived(SHOP, this.request.hash);
    this.devices.push({ user, agent, barredAt: Infinity, posts: [], told: new Set(), record });
    this.hellos.push({ user });
  }

  /** Reads the next post, and checks that what the device has listed stays. */
  receive(device, post = device.posts.shift()) {
    const before = device.record;
    if (post?.outcome) device.record = received.withOutcome(before, post);
    else if (post) {
      const kept = this.mistake === "a device does not copy a request" ? { ...before, delivered: undefined } : before;
      device.record = received.withRequest(kept, { request: this.request, files: post.files ?? [], post: "" });
    }
    if (before.delivered) assert.deepEqual(device.record.delivered, before.delivered, "a listed request has changed");
  }

  statusOn({ record }) {
    return record.delivered && received.statusOf(record, { now: this.now, isRetired: false, unsent: new Set() });
  }

  decide(device) {
    while (device.posts.length > 0) this.receive(device);
    if (this.statusOn(device) !== "open") return;
    const verdict = this.draw(this.decisionsPerRejection) === 0 ? "reject" : "approve";
    const edit = verdict === "approve" && this.draw(4) === 0 ? { euros: 7 + this.draw(4) } : null;
    device.notice = decisionOn(this.request, device.user, device.agent, { verdict, edit, at: this.now });
    if (verdict === "reject") device.rejectedAt = this.tick;
    // Its user signs out at once.
    if (this.draw(verdict === "reject" ? 2 : 10) === 0) this.bar(device);
    device.record = received.withOwnPost(received.withOwnDecision(device.record, device.notice), "");
  }

  /** A barred device is retired or suspended. It can still sign, and publish under another login. */
  bar(device) {
    device.barredAt = Math.min(device.barredAt, this.tick);
  }

  /** A thief replaces a notice of a rejection, and a lying asker that of its request. */
  replaceNotices(device) {
    if (isRejection(device.notice) && device.readAt !== undefined) {
      device.notice = decisionOn(this.request, device.user, device.agent, { verdict: "approve", at: this.now });
      this.read(device);
    }
    if (device.record.delivered) this.receive(device, { files: ["another"] });
  }

  event() {
    this.tick += 1;
    const [kind, device] = [this.draw(200), this.pick(this.devices)];
    if (kind < 130) this.work(kind % 2);
    else if (kind < 140) this.now += this.draw(4_000);
    else if (kind < 143) this.processes[kind % 2] = undefined;
    else if (kind < 145) this.goAway();
    else if (kind < 146) this.processes[0] ??= this.draw(3) === 0 ? this.withdraw() : undefined;
    else if (kind < 153 || device === undefined) this.devices.length < 6 && this.addDevice();
    else if (kind < 159) this.receive(device);
    else if (kind < 171) this.decide(device);
    else if (kind < 184) this.read(device);
    else if (kind < 189) device.isUnreadable = !device.isUnreadable;
    else if (kind < 196) this.replaceNotices(device);
    else if (kind < 199) device.readAt !== undefined && this.bar(device);
    else for (const own of this.devices.filter(({ user }) => user === device.user)) this.bar(own);
  }

  /** Only the unreadable conversations still fail. Time passes only while nothing is due. */
  finish() {
    this.isFair = true;
    for (const device of this.devices) this.read(device);
    for (let turns = 0; this.asked.pass || this.hellos.length > 0 || this.processes.some(Boolean); turns++) {
      assert.ok(turns < 5_000, "the asker never rests");
      this.tick += 1;
      for (const slot of [0, 1]) this.work(slot);
      if (!this.processes.some(Boolean) && !this.isDue) this.now = Math.max(this.now, this.asked.pass?.at ?? 0);
    }
  }
}

/** Runs one approval to its end, checks it, and returns its outcome. `mistake` plants a bug. */
export function simulate(seed, mistake) {
  const world = new World(seed, mistake);
  try {
    for (let events = 0; events < 600; events++) world.event();
    world.finish();
    const { outcome } = world.asked.ending.outcome.statement.payload;
    for (const device of world.devices.filter(({ told }) => told.has("request"))) {
      while (device.posts.length > 0) world.receive(device);
      assert.equal(world.statusOn(device), outcome, `${device.agent} shows another end`);
    }
    return outcome;
  } catch (cause) {
    throw new Error(`seed ${seed}: ${cause.message}`, { cause });
  }
}
