// Measures threads of people. Each device runs in Node, in a process of its own. docs/benchmarks.md explains the rows.

import { Machine } from "../support/machine.mjs";
import { Relay } from "../support/relay.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";
import { chosenParts, isQuick, repeatNearGoal, reportTurns, reportValue } from "./support/figures.mjs";

const TRIP_MS = 500;
const RUNS = isQuick ? 1 : 5;
const [MESSAGES, THREADS] = isQuick ? [200, 60] : [2_000, 400];
const VISITS_MAX = 30;

const machine = new Machine([process.execPath]);
let relay;

const device = async (user, browser = "laptop") =>
  machine.member(undefined, {
    url: relay.url,
    store: machine.file(`${user}-${browser}.db`),
    credential: await loginOf(user),
  });

const targetOf = (users, subject) => ({ with: users.map((user) => `user:${user}`), subject });

const settle = (member, quietMs = 1_000) => member.run((endpoint, quietMs) => endpoint.settled({ quietMs }), quietMs);

/** Resolves with the time at which a subscriber is first shown a row with this text. */
const shown = (member, target, text) =>
  member.run(
    (endpoint, { target, text }, { thread }) =>
      new Promise((resolve) => {
        const open = thread(endpoint, target);
        const look = () => open.get().rows.some((row) => row.text === text) && resolve(Date.now());
        open.subscribe(look);
        look();
      }),
    { target, text },
  );

/** Returns the time of the call. */
const send = (member, target, text) =>
  member.run(
    async (endpoint, { target, text }, { thread }) => {
      await thread(endpoint, target).load();
      const sentMs = Date.now();
      await thread(endpoint, target).send(text);
      return sentMs;
    },
    { target, text },
  );

const postsOf = (member) =>
  member.run(async (endpoint) =>
    (await endpoint.conversations()).reduce((sum, one) => sum + one.posts + one.unfinished, 0),
  );

/** Three people with two devices each, all online. */
async function message() {
  const users = ["ann", "ben", "cem"];
  const [target, devices] = [targetOf(users, "deal"), []];
  for (const browser of ["laptop", "phone"]) for (const user of users) devices.push(await device(user, browser));
  const [author, reader] = devices;
  const write = async (text, readers) => {
    const waits = readers.map((one) => shown(one, target, text));
    const [sentMs, shownMs] = await Promise.all([send(author, target, text), ...waits]);
    return shownMs - sentMs;
  };
  await write("the first", devices.slice(1));
  await Promise.all(devices.map((one) => settle(one)));
  await repeatNearGoal(async (run) => {
    const [before, turns] = [await postsOf(author), []];
    while (turns.length < RUNS) {
      await relay.idle();
      relay.tripMs = TRIP_MS;
      turns.push([TRIP_MS, await write(`number ${run}.${turns.length}`, [reader])]);
      relay.tripMs = 0;
      await settle(author);
    }
    reportTurns("from `send` until another member is shown the message", turns, "ms", 1.3);
    reportValue(
      "posts for a message, among three people with two devices each",
      ((await postsOf(author)) - before) / RUNS,
      "posts",
      5,
    );
  });
  await Promise.all(devices.map((one) => one.close()));
}

/** Subscribes on a device that has just opened. Returns what it has read of the store until the first snapshot with something in it. */
const firstSnapshot = (member, target) =>
  member.run(async (endpoint, target, { thread, threads }) => {
    const [read, beginMs] = [{ calls: 0, values: 0 }, performance.now()];
    const count = (owner, name, valuesIn) => {
      const original = owner[name].bind(owner);
      owner[name] = (...args) => ((read.calls += 1), valuesIn(original(...args)));
    };
    for (const values of [endpoint.values, endpoint.exemptValues]) {
      for (const name of ["get", "transact"]) count(values, name, (result) => ((read.values += 1), result));
      count(values, "list", async (list) => {
        read.values += (await list).length;
        read.calls += Math.floor((await list).length / 64);
        return list;
      });
      count(values, "scan", async function* (rows) {
        for await (const row of rows) yield ((read.values += 1), row);
      });
    }
    for (const name of ["history", "findSent", "conversations", "contacts", "invitations"])
      count(endpoint, name, (result) => result);
    const live = target ? thread(endpoint, target) : threads(endpoint);
    await new Promise((resolve) => live.subscribe(() => (live.get()?.rows ?? live.get())?.length > 0 && resolve()));
    return { ...read, ms: performance.now() - beginMs };
  }, target);

/** One long thread, and a member who then gets a new browser. */
async function history() {
  const target = targetOf(["dora", "emil"], "long");
  let [dora, emil] = [await device("dora"), await device("emil")];
  // A stranger may send only a few messages.
  await send(emil, target, "Hello");
  const whole = shown(emil, target, `number ${MESSAGES - 1}`);
  await dora.run(
    async (endpoint, { target, count }, { thread }) => {
      for (let number = 0; number < count; number++) {
        await thread(endpoint, target).send(`number ${number}`);
        if (number % 100 === 99) await endpoint.settled({ quietMs: 100 });
      }
    },
    { target, count: MESSAGES },
  );
  await whole;
  await Promise.all([dora, emil].map((one) => settle(one)));
  await Promise.all([dora, emil].map((one) => one.close()));
  dora = await device("dora");
  const { values } = await firstSnapshot(dora, target);
  reportValue(`values read to open a thread of ${MESSAGES} messages`, values, "values", 200);

  emil = await device("emil", "new");
  const before = await postsOf(dora);
  const received = emil.run(
    (endpoint, target, { thread }) =>
      new Promise((resolve) => {
        const [open, steps] = [thread(endpoint, target), new Set()];
        open.subscribe(() => {
          const { historyProgress } = open.get();
          if (historyProgress) steps.add(historyProgress.done);
          else if (steps.size > 0) resolve({ steps: steps.size, endMs: Date.now() });
        });
      }),
    target,
  );
  const clickedMs = await dora.run(async (endpoint, target, { thread }) => {
    const open = thread(endpoint, target);
    const look = (resolve) => open.get().historyRequests[0] && resolve(open.get().historyRequests[0]);
    const { device } = await new Promise((resolve) => (look(resolve), open.subscribe(() => look(resolve))));
    const clickedMs = Date.now();
    await open.shareHistory(device);
    return clickedMs;
  }, target);
  const { steps, endMs } = await received;
  reportValue("sharing that history with a new device", (endMs - clickedMs) / 1_000, "s");
  reportValue("the posts for it", (await postsOf(dora)) - before, "posts");
  reportValue("the steps of progress that the new device shows", steps, "steps");
  await Promise.all([dora, emil].map((one) => one.close()));
}

/** A person with many threads, each with its own subject. */
async function list() {
  let [fay, gus] = [await device("fay"), await device("gus")];
  await send(gus, "user:fay", "Hello");
  for (let number = 0; number < THREADS; number++) await send(fay, targetOf(["gus"], `deal ${number}`), "Hello");
  await Promise.all([fay, gus].map((one) => settle(one)));
  await Promise.all([fay, gus].map((one) => one.close()));
  fay = await device("fay");
  const { calls, ms } = await firstSnapshot(fay);
  reportValue(`calls to the store before the first of ${THREADS} threads is shown`, calls, "calls");
  reportValue("the time until then", ms, "ms");
  await fay.close();
}

/** Three members visit in turn, never together. Each writes at its first three visits. Returns each one's visits until all have nine rows. */
async function visitInTurns(open, targetFor) {
  const visits = {};
  for (let round = 1; round <= VISITS_MAX && !visits.certified; round++) {
    const states = [];
    for (const index of [0, 1, 2]) {
      const member = await open(index);
      const visit = async (endpoint, { target, text }, { thread }) => {
        const open = thread(endpoint, target);
        await endpoint.settled({ quietMs: 500 });
        await open.load();
        if (text) await open.send(text);
        await endpoint.settled({ quietMs: 500 });
        return (await open.load()).rows.map(({ status }) => status);
      };
      states.push(await member.run(visit, { target: targetFor(index), text: round <= 3 && `${index} ${round}` }));
      await member.close();
    }
    if (states.every((rows) => rows.length === 9)) visits.shown ??= round;
    if (visits.shown && states.flat().every((status) => status === "certified")) visits.certified = round;
  }
  return visits;
}

async function apart() {
  const names = ["hal", "ida", "jon"];
  const program = (index) => machine.member(names[index], { url: relay.url, credential: PROGRAM_KEY });
  const kinds = {
    thread: [(index) => device(names[index]), () => targetOf(names, "apart")],
    group: [program, () => `group:${names}`],
  };
  for (const [kind, [open, targetFor]] of Object.entries(kinds)) {
    for (const index of [0, 1, 2]) await (await open(index)).close();
    const { shown = Infinity, certified = Infinity } = await visitInTurns(open, targetFor);
    reportValue(
      `never online together, in a ${kind} of three: visits of each until all are shown nine messages`,
      shown,
      "visits",
    );
    reportValue("the same until all are certified", certified, "visits");
  }
}

try {
  await machine.start({ ...WITH_USERS, CONCLAVE_LIMITS_FACTOR: "100" });
  relay = await Relay.start(machine.url);
  const parts = { message, history, list, apart };
  for (const part of chosenParts(Object.keys(parts))) await parts[part]();
} finally {
  relay?.stop();
  await machine.stop();
}
