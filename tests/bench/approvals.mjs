// Measures an approval from the click to the asker's result. The asker and each device run in Node, each in a process of
// its own, behind a slow link. docs/benchmarks.md explains the rows.

import { HttpApprovals } from "../support/http_approvals.mjs";
import { Machine } from "../support/machine.mjs";
import { Relay } from "../support/relay.mjs";
import { SOON_MS } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";
import { check, isQuick, repeatNearGoal, reportTurns, reportValue } from "./support/figures.mjs";

const TRIP_MS = 500;
const RUNS = isQuick ? 1 : 3;
const MANY = isQuick ? 20 : 100;
/** The trip of the link on which a device is killed, and the time from its click until then. */
const CUT_OFF_MS = 100;
/** The programs that ask over HTTP at once, and the approvals that they share. */
const [CALLERS, RUSH] = isQuick ? [4, 10] : [20, 50];

const machine = new Machine([process.execPath]);
let relay, asker;
let lastNumber = 0;
const newName = (kind) => `${kind}-${(lastNumber += 1)}`;

/** Stores `count` requests for a user, and returns them. */
async function ask(user, count) {
  const requests = Array.from({ length: count }, () => ({
    key: newName("refund"),
    text: "Refund 80 EUR for order 7?",
    input: { euros: 80 },
  }));
  await asker.run(
    async (endpoint, { to, requests }, { submitApproval }) => {
      for (const request of requests) await submitApproval(endpoint, to, request);
    },
    { to: `user:${user}`, requests },
  );
  return { to: `user:${user}`, requests };
}

/** Resolves when the asker has a result for one of the requests, or after `SOON_MS` with `undefined`. */
function firstResult(asked) {
  return asker.run(
    async (endpoint, { to, requests, waitMs }, { requestApproval, verifyApproval }) => {
      const results = requests.map((request) => requestApproval(endpoint, to, request));
      const result = await Promise.race([...results, new Promise((resolve) => setTimeout(resolve, waitMs))]);
      if (!result) return undefined;
      const atMs = Date.now();
      const receipt = await result.receipt();
      const expect = { asker: endpoint.address, to, ...requests.find(({ key }) => key === result.key) };
      await verifyApproval(receipt, { registryKey: await endpoint.registryKey(), expect });
      return { atMs, receiptBytes: receipt.size };
    },
    { ...asked, waitMs: SOON_MS },
  );
}

/** Approves the first open request as soon as the device has it, and returns the time of that click. */
function click(device, { isCutOff = false } = {}) {
  return device.run(async (endpoint, killAfterMs, { approvals }) => {
    const request = await approvals(endpoint, { from: ["agent:desk"] }).next();
    const clickedMs = Date.now();
    if (killAfterMs) setTimeout(() => process.kill(process.pid, "SIGKILL"), killAfterMs);
    await request.approve();
    return clickedMs;
  }, isCutOff && CUT_OFF_MS);
}

/** Returns the milliseconds from a click to its result, on the slow link. Everything else runs without delay. */
async function timeClick(device, asked) {
  const resulted = firstResult(asked);
  await relay.idle();
  relay.tripMs = TRIP_MS;
  const [clickedMs, result] = await Promise.all([click(device), resulted]);
  relay.tripMs = 0;
  if (!result) throw new Error(`the asker had no result after ${SOON_MS} ms`);
  return { ms: result.atMs - clickedMs, receiptBytes: result.receiptBytes };
}

/** Asks a user who has no device yet, and times the click of the first one. */
async function onNewDevice(count) {
  const user = newName("user");
  const asked = await ask(user, count);
  const options = { url: relay.url, store: machine.file(`${user}.db`), credential: await loginOf(user) };
  const device = await machine.member(undefined, options);
  return { user, device, ...(await timeClick(device, asked)) };
}

/** Returns whether the click of a device that is then killed gives the asker a receipt. */
async function countsWhenCutOff({ user, device }) {
  const resulted = firstResult(await ask(user, 1));
  await device.run((endpoint, _, { approvals }) =>
    approvals(endpoint, { from: ["agent:desk"] })
      .next()
      .then(Boolean),
  );
  await relay.idle();
  relay.tripMs = CUT_OFF_MS;
  // The process may end before it reports the click.
  await Promise.allSettled([click(device, { isCutOff: true }), device.ended]);
  const result = await resulted;
  relay.tripMs = 0;
  return result !== undefined;
}

async function run() {
  const one = await onNewDevice(1);
  const known = await timeClick(one.device, await ask(one.user, 1));
  const isCounted = await countsWhenCutOff(one);
  const many = await onNewDevice(MANY);
  await many.device.kill();
  return { one, known, isCounted, many };
}

/** Compares the slowest approval of a rush with one alone, from the call to the receipt. Each caller has a user who approves at once. */
async function reportRush() {
  const http = new HttpApprovals();
  try {
    await http.start();
    const devices = [];
    while (devices.length < CALLERS) devices.push(await http.device(newName("user"), "shop"));
    const slowestMs = async (callers, count) => {
      const ends = await http.rush("shop", callers, count);
      if (ends.some(({ status }) => status !== "approved")) throw new Error("an approval has another outcome");
      return Math.max(...ends.map(({ ms }) => ms));
    };
    // The first request to a device also begins its conversation.
    await slowestMs(devices, CALLERS);
    http.link.tripMs = TRIP_MS;
    await repeatNearGoal(async () => {
      const turns = [];
      while (turns.length < RUNS) turns.push([await slowestMs(devices.slice(0, 1), 1), await slowestMs(devices, RUSH)]);
      reportTurns(
        `the slowest of ${RUSH} approvals from ${CALLERS} HTTP callers (baseline: a single approval)`,
        turns,
        "ms",
        3,
      );
    });
  } finally {
    await http.stop();
  }
}

try {
  await machine.start({ ...WITH_USERS, CONCLAVE_LIMITS_FACTOR: "100" });
  relay = await Relay.start(machine.url);
  asker = await machine.member("desk", { url: relay.url, credential: PROGRAM_KEY });
  await repeatNearGoal(async () => {
    const runs = [];
    while (runs.length < RUNS) runs.push(await run());

    const reportRatio = (what, goal, pairOf) => reportTurns(what, runs.map(pairOf), "ms", goal);
    reportRatio("from the click to the result, on a known device", 2.5, ({ known }) => [TRIP_MS, known.ms]);
    reportRatio("from the click to the result, on a new device", null, ({ one }) => [TRIP_MS, one.ms]);
    reportRatio(
      `from the click to the result, on a new device with ${MANY} open requests (baseline: one with a single request)`,
      1.5,
      ({ one, many }) => [one.ms, many.ms],
    );
    const lost = runs.filter(({ isCounted }) => !isCounted).length;
    check(`clicks without a receipt, if the device is cut off after ${CUT_OFF_MS} ms`, lost, `of ${RUNS}`, 0);
    reportValue("the size of a receipt", Math.max(...runs.map(({ known }) => known.receiptBytes)) / 1_000, "KB", 5);
  });
} finally {
  relay?.stop();
  await machine.stop();
}
await reportRush();
