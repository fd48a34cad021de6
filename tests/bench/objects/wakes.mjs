// Compares the cost of waking a new agent with that of waking a large one. The large agent has three real users, and
// its store is padded with copies of two of them.

import { checkCount, reportCount, reportTurns, reportValue } from "../support/figures.mjs";
import { StoreInflater } from "./store_inflater.mjs";
import { formatCount, eventually, countPostsWith, repeat } from "./fixture.mjs";

const POSTS_EACH = 40;

/**
 * The number of posts in the longest conversation. These posts are actually sent, not copied into the store. Set
 * `CONCLAVE_BENCH_LONG=20000` to measure the history length that the goals are meant for.
 */
const LONG = Number(process.env.CONCLAVE_BENCH_LONG ?? 800);

/** The costs of a wake other than CPU time, each with the goal for the ratio of the large agent to a new agent. */
const CHECKS = [
  ["wasm memory", "wasmMiB", "MiB", 2],
  ["rows read", "rowsRead", "rows", 2],
  ["rows written", "rowsWritten", "rows", 2],
  ["publishes", "publishes", "calls", 1],
];

/**
 * The budget for the ratios in `CHECKS`. On a busy machine, the same exchange can take either four or five publishes.
 */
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
    // Reset the user's usage after each exchange, because the daily budget does not cover 10,000 replies.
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

  // Measure the worst case, in which each side is offline whenever the other sends. This also warms up the new process.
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
  // Discard each agent's first wake, because the first wake in a process costs more.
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

  // docs/capacity.md calculates prices from the next two results. The agent does not reply to a text that starts with
  // "quiet".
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
