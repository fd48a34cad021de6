// `cargo xtask bench sockets`: measures the backend's cost for a post among four members, over WebSockets and over
// HTTP, and the latency of the first publish after a shard has hibernated. The clients are Node's WebSockets, which
// offer compression as browsers do. With `--against`, it only compares the cost of a post with that on an earlier build
// of the Worker.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { registerAgent } from "../support/agents.mjs";
import { median } from "../support/counting/budget.mjs";
import { Connection, encodePost as httpRequest } from "../support/counting/http.mjs";
import { expectSuccess } from "../support/counting/requests.mjs";
import { CALLS_OVER_HTTP, Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../support/envelopes.mjs";
import { frame, headFrame } from "../support/raw_http.mjs";
import { encode } from "../support/wire.mjs";
import { startBaseline } from "./support/baseline.mjs";
import { BUILDS, CURRENT, measureAlternately, isComparison, reportBuilds } from "./support/builds.mjs";
import { cpuMs } from "./support/cpu.mjs";
import { TURNS, TURN_MS, WARM_UP_MS, chosenParts, isQuick, repeatNearGoal, reportTurns } from "./support/figures.mjs";
import { COMPARED_TURNS } from "./support/limits.mjs";
import { portAndPid } from "./support/load.mjs";
import { reportPrice } from "./support/price.mjs";
import { profile } from "./support/profile.mjs";
import { SOCKET_VARIABLES } from "./support/socket_variables.mjs";

const PUBLISH = "/xmtp.backend.v1.PublishService/Publish";
const SUBSCRIBE = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const HEAD_FLAG = 0x40;
const ENVELOPE_BYTES = 1024;
/**
 * The traffic of one post: 10 envelopes in 9 publishes. Each row is one network trip, and lists the number of envelopes
 * that each member publishes in it.
 */
const POST = [
  [2, 0, 0, 0],
  [0, 1, 1, 1],
  [1, 1, 1, 1],
  [1, 0, 0, 0],
];
const POST_WORK = "the backend's work for a post of 4 members";
const IDLE_STREAMS = 300;
const TOPICS_A_STREAM = 10;
/** How long to wait for a shard to hibernate. The runtime hibernates an idle object after ten seconds. */
const SLEEP_MS = 12_000;
const SLEEPS = isQuick ? 1 : 3;
/** The pause before publishing to a shard that is awake. Without it, the publish would benefit from warm CPU caches. */
const PAUSE_MS = 500;

/**
 * A WebSocket client that makes one call at a time. A message that starts with a head frame is the response to a call,
 * and any other message belongs to the stream.
 */
class Member {
  #socket;
  #waiting = new Map();

  static async open(url, protocols) {
    const member = new Member();
    member.#socket = Object.assign(new WebSocket(url, protocols), { binaryType: "arraybuffer" });
    member.#socket.onmessage = ({ data }) => {
      const bytes = Buffer.from(data);
      member.#waiting.get(bytes[0] === HEAD_FLAG ? "answer" : "frame")?.(bytes);
    };
    await once(member.#socket, "open");
    return member;
  }

  /**
   * Sends `message` and resolves with the next incoming message of the given `kind`: "answer" for a call's response, or
   * "frame" for a stream frame.
   */
  ask(message, kind = "answer") {
    this.#socket.send(message);
    return new Promise((resolve) => this.#waiting.set(kind, resolve));
  }

  close() {
    this.#socket.close();
  }
}

async function baselineMember(baseline) {
  const member = await Member.open(`ws://127.0.0.1:${baseline.port}/`);
  const envelope = () => frame(randomBytes(ENVELOPE_BYTES)).subarray(1);
  const publish = (count) => member.ask(Buffer.concat(Array.from({ length: count }, envelope)));
  return { publish, close: () => member.close() };
}

/**
 * Opens a stream subscribed to `groups`. Returns a member that publishes to the first group, either on the stream's
 * socket or over HTTP.
 */
async function conclaveMember(deployment, groups, headers = {}) {
  const member = await Member.open(deployment.url.replace("http", "ws") + SUBSCRIBE, ["conclave.calls"]);
  // The first frame is Started, and the second is Applied.
  await member.ask(headFrame(headers), "frame");
  const value = { id: 1n, adds: groups.map((group) => ({ topic: groupTopic(group) })) };
  await member.ask(
    frame(Buffer.from(encode("xmtp.backend.v1.SubscribeRequest", { request: { case: "update", value } }))),
    "frame",
  );
  const envelope = () => groupMessage(groups[0], randomBytes(ENVELOPE_BYTES / 2).toString("hex"));
  const request = (count) =>
    frame(
      Buffer.from(encode("xmtp.backend.v1.PublishRequest", { envelopes: Array.from({ length: count }, envelope) })),
    );
  const publish = async (count) => {
    const answer = await member.ask(Buffer.concat([headFrame({ id: 1, path: PUBLISH, ...headers }), request(count)]));
    if (!answer.includes("grpc-status:0")) throw new Error(`the backend answered ${answer}`);
  };
  let connection;
  const publishOverHttp = async (count) => {
    connection ??= await Connection.open(Number(new URL(deployment.url).port));
    const all = { "content-type": "application/grpc-web+proto", ...headers };
    expectSuccess(await connection.send(httpRequest(PUBLISH, all, request(count))));
  };
  return { publish, publishOverHttp, close: () => [member, connection].forEach((one) => one?.close()) };
}

/**
 * Connects the four members of one conversation. Returns them as two lists: `onSockets` publishes over WebSockets, and
 * `overHttp` over HTTP.
 */
async function conclaveMembers(deployment) {
  const group = groupId();
  const onSockets = [];
  for (const name of ["alice", "bob", "carol", "dave"])
    onSockets.push(await conclaveMember(deployment, [group], (await registerAgent(deployment.url, name)).headers));
  return { onSockets, overHttp: onSockets.map((member) => ({ publish: member.publishOverHttp })) };
}

/** Sends posts for `milliseconds`, and returns the CPU time that the process `pid` used per post. */
async function post(members, pid, milliseconds) {
  const end = performance.now() + milliseconds;
  const before = cpuMs(pid);
  let posts = 0;
  for (; performance.now() < end; posts += 1)
    for (const trip of POST) await Promise.all(trip.map((count, at) => count > 0 && members[at].publish(count)));
  return (cpuMs(pid) - before) / posts;
}

/** Measures and reports the CPU time per post. Returns the medians for WebSockets and for HTTP. */
async function measurePosts(deployment, baseline) {
  const what = `${POST_WORK} on WebSockets`;
  const { pid } = portAndPid(deployment);
  const { onSockets: ours, overHttp } = await conclaveMembers(deployment);
  const theirs = await Promise.all(ours.map(() => baselineMember(baseline)));
  const turn = async (ms) => [
    await post(theirs, baseline.pid, ms),
    await post(ours, pid, ms),
    await post(overHttp, pid, ms),
  ];
  await turn(2 * WARM_UP_MS);
  const all = [];
  await repeatNearGoal(async () => {
    const turns = [];
    while (turns.length < TURNS) turns.push(await turn(2 * TURN_MS));
    reportTurns(what, turns, "ms of CPU", 1.8);
    reportTurns(
      `${POST_WORK} by HTTP (baseline: one on WebSockets)`,
      turns.map((one) => one.slice(1)),
      "ms of CPU",
    );
    all.push(...turns);
  });
  await profile(what, pid, (ms) => post(ours, pid, ms));
  for (const member of [...ours, ...theirs]) member.close();
  return [1, 2].map((side) => median(all.map((one) => one[side])));
}

async function measureWaking(deployment) {
  const open = () => conclaveMember(deployment, Array.from({ length: TOPICS_A_STREAM }, groupId));
  const author = await open();
  const idle = [];
  while (idle.length < IDLE_STREAMS) idle.push(await open());
  const publishAfter = async (ms) => {
    await sleep(ms);
    const begin = performance.now();
    await author.publish(1);
    return performance.now() - begin;
  };
  const turns = [];
  while (turns.length < SLEEPS) {
    const awake = [];
    while (awake.length < 3) awake.push(await publishAfter(PAUSE_MS));
    turns.push([median(awake), await publishAfter(SLEEP_MS)]);
  }
  for (const member of [author, ...idle]) member.close();
  reportTurns(
    `a publish that wakes a shard with ${IDLE_STREAMS} idle streams (baseline: one while it is awake)`,
    turns,
    "ms",
    5,
  );
}

const deploy = (worker) => Deployment.start({ shards: 1, direct: true, variables: SOCKET_VARIABLES, worker });

async function measureThisBuild() {
  const deployment = await deploy(CURRENT.worker);
  const baseline = await startBaseline("relay");
  let socketsMs, httpMs;
  try {
    [socketsMs, httpMs] = await measurePosts(deployment, baseline);
    await repeatNearGoal(() => measureWaking(deployment));
  } finally {
    await Promise.all([deployment.stop(), baseline.stop()]);
  }
  // `reportPrice` starts its own deployment, because the one above does not count events or rows.
  await reportPrice("on WebSockets", socketsMs, SOCKET_VARIABLES);
  await reportPrice("over HTTP", httpMs, { ...SOCKET_VARIABLES, ...CALLS_OVER_HTTP });
}

async function compareBuilds() {
  await using running = new AsyncDisposableStack();
  const sides = [];
  for (const { worker } of BUILDS) {
    const deployment = running.adopt(await deploy(worker), (started) => started.stop());
    sides.push({ pid: portAndPid(deployment).pid, ...(await conclaveMembers(deployment)) });
  }
  for (const [way, words] of [
    ["onSockets", "on WebSockets"],
    ["overHttp", "by HTTP"],
  ]) {
    const postFor = (ms) => (side) => post(side[way], side.pid, ms);
    await measureAlternately(4, sides, postFor(WARM_UP_MS));
    const turns = await measureAlternately(isQuick ? 1 : COMPARED_TURNS, sides, postFor(6 * TURN_MS));
    reportBuilds(`${POST_WORK} ${words}`, turns, (ms) => ms, "ms of CPU");
  }
  for (const member of sides.flatMap(({ onSockets }) => onSockets)) member.close();
}

if (!isComparison) await measureThisBuild();
else if (chosenParts(["backend"]).length > 0) await compareBuilds();
