// Compares the wakes of a new agent with those of a large one. The large one has three real users, and copies of two as
// ballast.

import { checkCount, reportCount, reportTurns, reportValue } from "../support/figures.mjs";
import { StoreInflater } from "./store_inflater.mjs";
import { formatCount, eventually, countPostsWith, repeat } from "./fixture.mjs";

const POSTS_EACH = 40;

/**
 * The posts of the longest conversation, which are real. `CONCLAVE_BENCH_LONG=20000` measures the history that the
 * goals are meant for.
 */
const LONG = Number(process.env.CONCLAVE_BENCH_LONG ?? 800);

/** What else a wake of the large agent costs, and the goal for its ratio to a new agent's. */
const CHECKS = [
  ["wasm memory", "wasmMiB", "MiB", 2],
  ["rows read", "rowsRead", "rows", 2],
  ["rows written", "rowsWritten", "rows", 2],
  ["publishes", "publishes", "calls", 1],
];

/** The budget for those ratios. On a busy machine, the same exchange takes four publishes or five. */
const RATIO_MAX = 2;

export async function measure(stage, scaled) {
  const [users, away, longCount] = [10_000, 2_000, LONG].map(scaled);
  await stage.start("new", "large");
  const { objects } = stage;
  const names = ["first", "active", "absent", "long"].map((kind) => `${kind}-0000000000`);
  let [first, active, absent, long] = await Promise.all(names.map((name) => stage.device(name)));
  const leave = async () => {
    await stage.exchange("large", absent);
    await absent.settled().then(absent.close);
    await repeat(POSTS_EACH - 2, () => stage.post("large", absent));
  };
  await Promise.all([
    stage.exchange("new", first),
    repeat(POSTS_EACH / 2, () => stage.exchange("large", active)),
    // The budget of one day would not last for 10,000 answers.
    repeat(longCount / 2, () =>
      stage.exchange("large", long).then(() => objects.call("large", "setUsage", long.user, 0)),
    ),
    leave(),
  ]);
  await Promise.all(["new", "large"].map((agent) => stage.asleep(agent)));
  await objects.restart((state) => {
    const ballast = new StoreInflater(state, active.address);
    ballast.copyUser(active, users - away);
    ballast.copyUser(absent, away);
    ballast.close();
  });

  // The worst case: each side is away whenever the other writes. It also warms the new process up.
  const visit = async (work, options) => {
    active = await stage.device(names[1]);
    await work();
    await active.settled(options);
    await active.close();
  };
  const certified = (count) =>
    eventually("the posts", async () => (await countPostsWith("large", active)) === POSTS_EACH + count);
  await active.close();
  const whole = await stage.cost("large", async () => {
    await repeat(2, () => stage.post("large", active));
    await stage.asleep("large");
    await visit(() => certified(2));
    await stage.asleep("large");
    const { openings } = await objects.call("large", "log");
    await visit(() => active.send("agent:large", "hello", { until: "stored" }), { quietMs: 0 });
    await stage.asleep("large", openings);
    await visit(() => certified(4));
  });
  checkCount("wakes for four posts whose device connects three times", whole.openings, "wakes", { goal: 4 });
  reportCount("rows written for four posts whose device connects three times", whole.rowsWritten, "rows", {
    goal: 150,
  });

  active = await stage.device(names[1]);
  const quick = await stage.cost("large", () => repeat(2, () => stage.exchange("large", active)));
  reportCount("rows written for four posts in one wake", quick.rowsWritten, "rows", { goal: 150 });

  const cases = [
    ["new", first],
    ["large", active],
    ["large", long],
  ];
  // The first wake in a process costs more.
  await Promise.all(cases.map((one) => stage.exchange(...one)));
  await Promise.all(["new", "large"].map((agent) => stage.asleep(agent)));
  const costs = [];
  for (const [agent, device] of cases)
    costs.push(await stage.cost(agent, () => stage.exchange(agent, device), { pausesProbe: true }));
  const [young, large, longest] = costs;
  const size = `${formatCount(users)} users and ${formatCount(users * POSTS_EACH)} posts`;
  const wake = `a wake for one exchange, with ${size} (baseline: a new agent's)`;
  reportTurns(wake, [[young.cpuMs, large.cpuMs]], "ms of CPU", 2);
  for (const [name, field, unit, goal] of CHECKS)
    checkCount(`${name} of ${wake}`, large[field], unit, { baseline: young[field], goal, budget: RATIO_MAX });
  const history = `a wake for a user with ${formatCount(longCount)} earlier posts`;
  reportValue(`extra work in ${history}`, longest.cpuMs - large.cpuMs, "ms of CPU", 150);
  checkCount(`extra wasm memory in ${history}`, longest.wasmMiB - large.wasmMiB, "MiB", { goal: 12 });

  // docs/capacity.md prices these two. The agent answers no text that begins with "quiet".
  const answered = await stage.cost("large", () => stage.exchange("large", active));
  reportCount("rows written for a post and its answer", answered.rowsWritten, "rows");
  const group = `group:large,${[first, active, long].map(({ name }) => name)}`;
  await stage.cost("large", () => active.send(group, "quiet: all four sign this"));
  await long.close();
  const witnessed = await stage.cost("large", () => active.send(group, "quiet: one is away"));
  reportCount("rows written as a witness of a post among four, while one is away", witnessed.rowsWritten, "rows");

  const day = await stage.cost("large", async () => {
    await objects.call("large", "maintain");
    await eventually("the sweep", async () => (await objects.call("large", "stored")).sweptAt > 0);
  });
  checkCount("publishes on a day without new messages", day.publishes, "calls", { goal: 0 });
  reportValue(`the daily search for missed messages, with ${formatCount(users)} users`, day.cpuMs, "ms of CPU");
}
