// `cargo xtask bench strangers`: measures what the attacks of a stranger cost an endpoint in Chromium. The endpoints run on the
// page's thread, except in the last flood. The deployment's rate limits are raised, so the endpoint alone has to bear each attack.
// The attacks on the default limits come first; `--victims` runs only those.

import { setTimeout as sleep } from "node:timers/promises";
import { registerAgent } from "../support/agents.mjs";
import * as fillInvitations from "../support/attacks/fill_invitations.mjs";
import * as findConversations from "../support/attacks/find_conversations.mjs";
import * as forgeInvitations from "../support/attacks/forge_invitations.mjs";
import * as writeJunk from "../support/attacks/write_junk.mjs";
import { launchOrdinary } from "../support/browser.mjs";
import { CALLS_OVER_HTTP, Deployment } from "../support/deployment.mjs";
import { EndpointPage } from "../support/endpoints.mjs";
import { lookUp } from "../support/private_topics.mjs";
import { commitsOf, countLookups, inviteAndWait } from "../support/invitations.mjs";
import { prepareCase } from "./support/cases.mjs";
import { isQuick, report, reportValue } from "./support/figures.mjs";
import { measureVictims } from "./support/victims.mjs";

/** An endpoint opens 20 invitations a second, so these numbers decide how long the run takes. */
const FORGERIES_WARM_UP = isQuick ? 30 : 400;
const FORGERIES_TIMED = isQuick ? 30 : 2_000;
const INVITATIONS_PER_NAME = isQuick ? 2 : 9;
/**
 * The pause between the starts of two victims. Each wakes once a second. If they woke together, they would compete for the
 * cores and each would take longer.
 */
const STAGGER_MS = 6_333;
/** The case of tests/bench/verification whose floor is one key agreement and one signature check. */
const FORGERY_CASE = 8;
/** How many times that floor a forged invitation may cost. */
const FORGERY_RATIO_MAX = 1.5;
const FLOOD = isQuick ? 200 : 2_000;

await measureVictims();
if (process.argv.includes("--victims")) process.exit();

const deployment = await Deployment.start({ variables: { ...CALLS_OVER_HTTP, CONCLAVE_LIMITS_FACTOR: "1000" } });
const { url } = deployment;
const browser = await launchOrdinary();

function reportTime(what, floor, backend) {
  report({ what, floor, backend, ratio: backend / floor, goal: null, unit: "ms", digits: 0 });
}

async function timed(work) {
  const begin = performance.now();
  await work();
  return performance.now() - begin;
}

/** Opens an agent in a page of its own. */
async function open(name, options = {}) {
  const page = await EndpointPage.open(browser, url);
  const frames = writeJunk.countFrames(page.page);
  await page.joinWith(options, name);
  const post = (to) => timed(() => page.call(name, "send", `agent:${to.name}`, "hello"));
  return { ...(await lookUp(url, name)), page, frames, post };
}

async function search(stranger, [ann, ben]) {
  const { found } = await findConversations.attack({ url, stranger, members: [ann, ben] });
  reportValue(findConversations.label, found, "topics found", 0);
  await writeJunk.attack({ url, stranger, members: [ann, ben] });
  await ann.post(ben);
  reportValue(writeJunk.label, ann.frames.junk + ben.frames.junk, "frames received", 0);
}

/** Returns a function that reads the CPU time of a page's thread, in milliseconds. */
async function cpuClock({ context, page }) {
  const session = await context.newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  return async () =>
    (await session.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration").value * 1000;
}

/** Runs only a forgery's cryptography in another page, at an endpoint's pace. The result stops it, and gives the CPU time of one. */
async function startFloor() {
  const page = await EndpointPage.open(browser, url);
  const cpuMs = await cpuClock(page);
  const prepared = await prepareCase(page.page, FORGERY_CASE);
  await prepared.evaluate(({ floor }) => {
    floor(1_000);
    window.rounds = 0;
    setInterval(() => {
      floor(20);
      window.rounds += 20;
    }, 1_000);
  });
  const before = await cpuMs();
  return async () => {
    const each = ((await cpuMs()) - before) / (await page.evaluate(() => window.rounds));
    await page.close();
    return each;
  };
}

/** The cost of forgeries is that of a run with them, less that of a run with only the valid invitation that ends it. */
async function forge(stranger, impersonated, victim, forgery) {
  const { page } = victim;
  const lookups = countLookups(page);
  const cpuMs = await cpuClock(page);
  const read = async () => [await cpuMs(), await commitsOf(page, victim.name)];
  let runs = 0;
  const run = async (count) => {
    const honest = await registerAgent(url, `${victim.name}-honest-${(runs += 1)}`);
    const before = await read();
    await forgeInvitations.attack({ url, stranger, victim, impersonated, forgery, count });
    await inviteAndWait(page, honest, victim);
    return (await read()).map((value, at) => value - before[at]);
  };
  // WebAssembly starts unoptimised.
  await run(FORGERIES_WARM_UP);
  const [idleMs, idleCommits] = await run(0);
  const [ms, commits] = await run(FORGERIES_TIMED);
  await page.close();
  return { forgery, eachMs: (ms - idleMs) / FORGERIES_TIMED, lookups: lookups.count, commits: commits - idleCommits };
}

/** Each kind of forgery has its own victim. They run at once, because they mostly wait. */
async function forgeAll(stranger, impersonated) {
  const forgeries = Object.keys(forgeInvitations.FORGERIES);
  const victims = await Promise.all(forgeries.map((_, index) => open(`forged-${index}`, { accept: "none" })));
  const stopFloor = await startFloor();
  const costs = await Promise.all(
    forgeries.map(async (forgery, index) => {
      await sleep(index * STAGGER_MS);
      return forge(stranger, impersonated, victims[index], forgery);
    }),
  );
  const floor = await stopFloor();
  for (const { forgery, eachMs } of costs) {
    const what = `each of ${FORGERIES_TIMED} invitations with ${forgery}, from the socket to its refusal, over a key agreement and a signature`;
    report({
      what,
      floor,
      backend: eachMs,
      ratio: eachMs / floor,
      goal: FORGERY_RATIO_MAX,
      unit: "ms of CPU",
      digits: 2,
    });
  }
  const most = (cost) => Math.max(...costs.map((each) => each[cost]));
  reportValue(forgeInvitations.label, most("lookups"), "lookups", 0);
  // The engine stores its position after every 64, or an endpoint that is often restarted would never get past them.
  reportValue(`the same, ${FORGERIES_TIMED} times`, most("commits"), "commits", Math.floor(FORGERIES_TIMED / 64));
}

async function fill([ann, ben]) {
  const victim = await open("full");
  const usualMs = await ann.post(victim);
  const sent = await fillInvitations.attack({ url, victim, names: 32, each: INVITATIONS_PER_NAME });
  reportTime(
    `${fillInvitations.label}: a new contact's first post behind ${sent} invitations, against none`,
    usualMs,
    await ben.post(victim),
  );
  await victim.page.close();
}

async function flood(where, stranger, [victim, friend]) {
  const usualMs = await friend.post(victim);
  await writeJunk.attackAsMember({ url, agent: stranger, victim, count: 2 * FLOOD });
  await victim.page.evaluate(() => {
    let last = performance.now();
    window.longestMs = 0;
    setInterval(() => {
      window.longestMs = Math.max(window.longestMs, performance.now() - last);
      last = performance.now();
    });
  });
  await forgeInvitations.attack({
    url,
    stranger,
    victim,
    impersonated: friend,
    forgery: "a wrong signature",
    count: FLOOD,
  });
  await victim.page.call(victim.name, "accept", `agent:${stranger.name}`);
  const what = `a known agent's post behind ${FLOOD} forged invitations and ${2 * FLOOD} junk messages of another (${where}), against none`;
  reportTime(what, usualMs, await friend.post(victim));
  for (let posts = 0; posts < 10; posts += 1) await friend.post(victim);
  reportValue(
    `the longest wait of a timer in the page under that flood (${where})`,
    await victim.page.evaluate(() => window.longestMs),
    "ms",
    50,
  );
}

try {
  const stranger = await registerAgent(url, "stranger");
  const pair = [await open("ann"), await open("ben")];
  await pair[0].post(pair[1]);
  await pair[1].post(pair[0]);
  await search(stranger, pair);
  await forgeAll(stranger, pair[0]);
  await fill(pair);
  await flood("`worker: false`", stranger, pair);
  await pair[0].page.close();
  const inWorker = await open("cleo", { worker: undefined });
  await inWorker.post(pair[1]);
  await flood("in a worker, the default", stranger, [inWorker, pair[1]]);
} finally {
  await browser.close();
  await deployment.stop();
}
