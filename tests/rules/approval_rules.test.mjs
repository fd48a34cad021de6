// The rules of an approval, without a network: the asker's `Inquiry`, and a device's `Requests`.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  APPROVAL_ANSWERS,
  decisionContent,
  signalContent,
  questionContent,
} from "../../target/client-package/dist/rules/approvals/format.js";
import {
  changed,
  DEVICES_MAX,
  Inquiry,
  LATECOMERS_MS,
} from "../../target/client-package/dist/rules/approvals/inquiry.js";
import { Requests } from "../../target/client-package/dist/rules/approvals/requests.js";
import { draws } from "../support/draws.mjs";

const [SHOP, LAPTOP, PHONE] = ["agent:shop", "agent:laptop", "agent:phone"];
const DAY_MS = 86_400_000;
const TERMS = { to: "user:dana", key: "order", text: "Buy?", files: [], askedAt: 0, expiresAt: DAY_MS };

let posts = 0;
const post = (author, content) => {
  posts += 1;
  return { author, content, hash: `pit_${String(posts).padStart(43, "0")}`, postId: `pst_${posts}` };
};
const request = (deadline = DAY_MS, at = 0) =>
  post(SHOP, questionContent("Buy?", [], { answers: APPROVAL_ANSWERS, deadline, key: "order" }, { at, after: null }));
const decision = ({ hash }, outcome, author = LAPTOP) =>
  post(author, decisionContent({ request: hash, outcome, at: 0 }));
const note = (fields, author = SHOP) => post(author, signalContent(fields, { at: 0, after: null }));
const outcome = ({ hash }, word, counted, author) =>
  note({ kind: "outcome", question: hash, outcome: word, decision: counted?.hash ?? null }, author);

/** An inquiry whose devices all have the request. */
function asked(devices, terms = {}) {
  const inquiry = new Inquiry({ ...TERMS, ...terms, devices });
  inquiry.lookedUp(devices, []);
  const read = (device, now, line) =>
    inquiry.read(device, { isAsked: true, request: `request to ${device}`, isDeciding: false, ...line }, now);
  for (const device of devices) read(device, 0);
  const decides = (device, word, now) => read(device, now, { decision: { outcome: word, hash: `by ${device}` } });
  const store = (change) => inquiry.loaded(changed(inquiry.stored, change));
  return { inquiry, read, decides, store };
}

const brief = (steps) =>
  steps.map(({ kind, device, choice, note }) => [kind, device, choice?.outcome, note?.kind].filter(Boolean).join(" "));

test("a decision counts only after a lookup that follows it, and every device then gets the outcome", () => {
  const { inquiry, decides, store } = asked([LAPTOP, PHONE]);
  decides(PHONE, "approved", 10);
  assert.deepEqual(brief(inquiry.steps(10)), ["check agent:phone"]);
  inquiry.checked(PHONE, false);
  assert.deepEqual(brief(inquiry.steps(20)), ["choose approved"]);
  assert.equal(inquiry.result(), undefined);
  store(inquiry.steps(20)[0]);
  assert.deepEqual(
    inquiry.steps(20).map(({ note }) => [note.question, note.outcome, note.decision]),
    [LAPTOP, PHONE].map((device) => [`request to ${device}`, "approved", "by agent:phone"]),
  );
});

test("of two different decisions the first counts, and the rejection if both are found at once", () => {
  for (const [rejectedAt, first] of [
    [11, LAPTOP],
    [10, PHONE],
  ]) {
    const { inquiry, decides } = asked([LAPTOP, PHONE]);
    decides(LAPTOP, "approved", 10);
    decides(PHONE, "rejected", rejectedAt);
    assert.deepEqual(inquiry.steps(12), [{ kind: "check", device: first }]);
  }
});

test("a retired device's decision leaves the request open for the others", () => {
  const { inquiry, decides } = asked([LAPTOP, PHONE]);
  decides(LAPTOP, "approved", 10);
  inquiry.checked(LAPTOP, true);
  assert.deepEqual([inquiry.steps(11), inquiry.asked()], [[], [PHONE]]);
  decides(PHONE, "rejected", 12);
  assert.deepEqual(brief(inquiry.steps(12)), ["check agent:phone"]);
});

test("nothing is approved from the deadline on, even if the decision has been checked", () => {
  const { inquiry, decides } = asked([LAPTOP]);
  decides(LAPTOP, "approved", 10);
  inquiry.checked(LAPTOP, false);
  assert.deepEqual(brief([...inquiry.steps(DAY_MS - 1), ...inquiry.steps(DAY_MS)]), [
    "choose approved",
    "choose expired",
  ]);
});

test("an uncertified decision is no outcome, and gets one `received` after five seconds", () => {
  const { inquiry, read } = asked([LAPTOP], { to: LAPTOP });
  assert.equal(inquiry.dueAt(0, 60_000), DAY_MS);
  for (const now of [1_000, 3_000]) read(LAPTOP, now, { isDeciding: true });
  assert.deepEqual([inquiry.steps(5_999), inquiry.dueAt(3_000, 60_000)], [[], 6_000]);
  const steps = inquiry.steps(6_000);
  assert.deepEqual(brief(steps), ["note agent:laptop received"]);
  inquiry.noted(LAPTOP, steps[0].note);
  assert.deepEqual(inquiry.steps(DAY_MS - 1), []);
});

test("a device that comes shortly after the end gets a request that nobody can decide, and a later one gets nothing", () => {
  const { inquiry, store } = asked([], { choice: { outcome: "expired", at: DAY_MS } });
  inquiry.lookedUp([PHONE], []);
  store(inquiry.steps(DAY_MS + 5)[0]);
  inquiry.read(PHONE, { isAsked: false }, DAY_MS + 5);
  assert.deepEqual(inquiry.steps(DAY_MS + 5), [{ kind: "ask", device: PHONE, deadline: DAY_MS, at: DAY_MS + 5 }]);
  assert.deepEqual([inquiry.isOver(DAY_MS + 5), inquiry.isOver(DAY_MS + LATECOMERS_MS)], [false, true]);
  assert.deepEqual(inquiry.steps(DAY_MS + LATECOMERS_MS), []);
});

test("looks for new devices become rare, a hello makes them frequent again, and none is after the deadline", () => {
  const { inquiry } = asked([]);
  const waits = (...times) => times.map((now) => inquiry.dueAt(now, 60_000) - now);
  assert.deepEqual(waits(0, 40_000, 3_600_000, DAY_MS - 7), [2_000, 10_000, 60_000, 7]);
  inquiry.knocked(3_600_000);
  assert.deepEqual(waits(3_600_000), [2_000]);
});

test("a user with ever new devices cannot make a request grow without end", () => {
  const { inquiry } = asked(Array.from({ length: DEVICES_MAX }, (_, index) => `agent:d${index}`));
  inquiry.lookedUp([PHONE], []);
  assert.deepEqual(inquiry.steps(1), []);
});

/** The states that a device shows for these posts. */
function shown(certified, unfinished = [], now = 1, isRetired = false) {
  const requests = new Requests(SHOP);
  for (const one of certified) requests.add(one);
  const words = ({ status, decidedOn, isTooLate, hasReceipt }) =>
    [status, decidedOn, isTooLate && "too late", hasReceipt && "receipt"].filter(Boolean).join(", ");
  return requests.view(unfinished, now, isRetired).map(({ state }) => words(state));
}

test("a device shows where a request stands", () => {
  const asking = request();
  const [yes, elsewhere] = [decision(asking, "approved"), decision(request(), "rejected")];
  const confirmed = outcome(asking, "approved", yes);
  for (const [expected, ...posts] of [
    ["open", [], [asking]],
    ["open", [asking], [asking]],
    ["expired", [asking], [], DAY_MS],
    ["deciding", [], [yes, asking]],
    ["deciding", [asking, yes, note({ kind: "received", question: asking.hash })], [], DAY_MS],
    ["approved, this-device", [asking, yes], [confirmed]],
    ["approved, this-device, receipt", [asking, yes, confirmed]],
    ["rejected, other-device", [asking, outcome(asking, "rejected", elsewhere)]],
    ["rejected, other-device, too late", [asking, yes, outcome(asking, "rejected", elsewhere)]],
    ["expired, too late", [asking, outcome(asking, "expired")], [yes]],
    ["unknown", [asking], [], 1, true],
    ["unknown", [asking, yes], [], DAY_MS, true],
    ["approved, this-device, receipt", [asking, yes, confirmed], [], DAY_MS, true],
  ])
    assert.deepEqual(shown(...posts), [expected]);
});

test("a lying asker cannot decide for a device, turn its rejection round, or change an outcome", () => {
  const asking = request();
  const no = decision(asking, "rejected");
  assert.deepEqual(shown([asking, decision(asking, "approved", SHOP)]), ["open"]);
  assert.deepEqual(shown([asking, no, outcome(asking, "approved", no)]), ["deciding"]);
  assert.deepEqual(shown([asking, outcome(asking, "expired"), outcome(asking, "approved", no)]), ["expired"]);
  assert.deepEqual(shown([{ ...asking, author: LAPTOP }]), []);
});

test("a lying asker cannot hide a device's decision from it, or turn it round, by the order of the posts", () => {
  const asking = request();
  const [yes, no] = [decision(asking, "approved"), decision(asking, "rejected")];
  assert.deepEqual(shown([yes, asking], [], DAY_MS), ["deciding"]);
  assert.deepEqual(shown([yes, asking, outcome(asking, "approved", yes)]), ["approved, this-device, receipt"]);
  assert.deepEqual(shown([asking, outcome(asking, "approved", no), no]), ["deciding"]);
  assert.deepEqual(shown([asking, outcome(asking, "approved", no)], [no]), ["deciding"]);
});

test("a request that was closed before it came is shown only with its outcome", () => {
  const closed = request(5, 5);
  assert.deepEqual(shown([closed]), []);
  assert.deepEqual(shown([closed], [outcome(closed, "approved", request())]), ["approved, other-device"]);
});

/**
 * Two processes follow one approval. They pause between any two operations, and crash. Meanwhile devices appear, decide and are
 * retired, posts are certified, and time passes. `mistake` plants a bug in the processes.
 */
function simulate(seed, mistake) {
  const draw = draws(Math.imul(seed, 2_654_435_761));
  const pick = (list) => list[draw(list.length)];
  let [now, stored, isFair] = [0, { ...TERMS, expiresAt: 5_000 + draw(60_000), devices: [] }, false];
  /** `posts` is the conversation by kind. `wasRetired` is how the device stood when its decision was certified. */
  const devices = new Map();
  const agents = (test) => [...devices].flatMap(([agent, device]) => (test(device) ? [agent] : []));
  const choices = new Set();

  function* take(inquiry, step, listedRetired) {
    const device = devices.get(step.device);
    if (step.kind === "list" || step.kind === "choose") {
      stored = changed(mistake === "write is not atomic" ? inquiry.stored : stored, step);
      if (stored.choice) choices.add(JSON.stringify(stored.choice));
    } else if (step.kind === "check") {
      const isRetired = mistake === "lookup is not fresh" ? listedRetired.includes(step.device) : device.isRetired;
      yield;
      inquiry.checked(step.device, isRetired);
    } else if (step.kind === "ask") {
      assert.ok(stored.devices.includes(step.device), "a device is asked before it is listed");
      device.posts.request ??= request(step.deadline, step.at);
    } else {
      device.posts[step.note.kind] ??= note(step.note);
      yield;
      inquiry.noted(step.device, step.note);
    }
  }

  function* follow() {
    let [active, retired] = [[], []];
    for (const inquiry = new Inquiry(stored); ; ) {
      // Most looks get a cached answer.
      if (isFair || draw(8) === 0) {
        retired = agents(({ isRetired }) => isRetired);
        active = agents(({ isRetired, isIdle }) => !isRetired && !isIdle);
      }
      yield;
      inquiry.lookedUp(active, retired);
      inquiry.loaded(stored);
      const readAt = now;
      for (const agent of inquiry.stored.devices) {
        yield;
        const { posts, decided, wasRetired } = devices.get(agent);
        const certified = wasRetired === undefined ? undefined : { outcome: decided, hash: posts.decision.hash };
        const hash = isFair || draw(4) > 0 ? posts.request?.hash : undefined;
        const line = {
          isAsked: !!posts.request,
          request: hash,
          decision: certified,
          isDeciding: !!decided && !certified,
        };
        inquiry.read(agent, line, readAt);
      }
      for (const step of inquiry.steps(now)) {
        yield;
        if (isFair || draw(5) > 0) yield* take(inquiry, step, retired);
      }
    }
  }

  const processes = [follow(), follow()];
  const change = (test, action) => [devices.get(pick(agents(test)))].forEach((device) => device && action(device));
  const events = [
    () => devices.size < 4 && devices.set(`agent:d${devices.size}`, { posts: {} }),
    () => (processes[draw(2)] = follow()),
    () => (now += draw(8_000)),
    () => draw(3) === 0 && change(Boolean, (device) => (device.isRetired = true)),
    () => draw(3) === 0 && change(Boolean, (device) => (device.isIdle = !device.isIdle)),
    () =>
      change(
        ({ posts }) => posts.request && !posts.decision,
        (device) => {
          device.decided = pick(["approved", "rejected"]);
          device.posts.decision = decision(device.posts.request, device.decided);
        },
      ),
    () =>
      change(
        ({ decided, wasRetired }) => decided && wasRetired === undefined,
        (device) => Object.assign(device, { wasRetired: device.isRetired === true, certifiedAt: now }),
      ),
  ];
  for (let turn = 0; turn < 600; turn++) draw(5) === 0 ? pick(events)() : pick(processes).next();
  // The deadline passes, and then one process runs undisturbed.
  [now, isFair] = [Math.max(now, stored.expiresAt), true];
  const last = follow();
  for (let turn = 0; turn < 100; turn++) last.next();

  const { choice } = stored;
  assert.equal(choices.size, 1, "the choice has changed");
  if (choice.outcome !== "expired") {
    const { decided, wasRetired, certifiedAt } = devices.get(choice.decision.device);
    assert.equal(wasRetired, false, "the decision of a retired device has counted");
    assert.ok(decided === choice.outcome && certifiedAt <= choice.at && choice.at < stored.expiresAt);
  }
  for (const [agent, { posts, isRetired, isIdle }] of devices) {
    if (isRetired || (isIdle && !posts.request)) continue;
    if (!posts.request) assert.ok(now >= choice.at + LATECOMERS_MS, "an active device was left out");
    const [state] = shown(["request", "decision", "received", "outcome"].flatMap((kind) => posts[kind] ?? []));
    const place = choice.decision && (choice.decision.device === agent ? "this-device" : "other-device");
    assert.ok(state.startsWith([choice.outcome, place].filter(Boolean).join(", ")), `${agent} shows ${state}`);
  }
  return choice.outcome;
}

const SEEDS = Array.from({ length: 500 }, (_, seed) => seed + 1);

test("through crashes and in any order, an approval gets one valid outcome, and every device shows it", () => {
  const outcomes = SEEDS.map((seed) => {
    try {
      return simulate(seed);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  });
  for (const word of ["approved", "rejected", "expired"])
    assert.ok(outcomes.filter((one) => one === word).length > 50, `few runs end as ${word}`);
});

test("that simulation finds planted mistakes", () => {
  for (const [mistake, message] of [
    ["write is not atomic", /choice has changed|before it is listed/],
    ["lookup is not fresh", /retired device has counted/],
  ])
    assert.throws(() => SEEDS.forEach((seed) => simulate(seed, mistake)), { message }, mistake);
});
