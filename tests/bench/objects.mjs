// `cargo xtask bench objects`: what it costs an `AgentObject` to open with a long history. Cloudflare gives an isolate 128 MB for
// all its objects, and an event 30 seconds of CPU time. Each opening is measured in a new process.

import fs from "node:fs";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment } from "../support/deployment.mjs";
import { until } from "../support/until.mjs";
import { cpuMs } from "./support/cpu.mjs";
import { isQuick, reportValue } from "./support/figures.mjs";
import { RAISED_LIMITS } from "./support/load.mjs";

const LENGTHS = isQuick ? [0, 100] : [0, 1_000, 2_000];
const POSTS_AT_ONCE = 50;
const MIB = 2 ** 20;
/** Half of an isolate. The rest is for the app, and for other objects. */
const MEMORY_MIB_MAX = 64;
const CPU_MS_MAX = 30_000;

/** A figure of the process's memory in MiB: `VmRSS` now, or `VmHWM` at its peak. */
const memoryMiB = (pid, name) =>
  new RegExp(`${name}:\\s+(\\d+)`).exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))[1] / 1024;

const objects = await new AgentObjects().listen();
const variables = { ...RAISED_LIMITS, CONCLAVE_PUSH_LOCAL_ORIGINS: objects.url };
const deployment = await Deployment.start({ shards: 1, direct: true, variables });
let alice;
try {
  await objects.start(deployment.url);
  alice = await Endpoint.open({ url: deployment.url, name: "alice", store: ":memory:", shareBytes: { known: 1e9 } });
  await objects.call("bot", "start");
  await objects.call("bot", "accept", "agent:alice");
  let sent = 0;
  for (const posts of LENGTHS) {
    const post = () => alice.send("agent:bot", `quiet post ${(sent += 1)}, about as long as a line of a chat`);
    while (sent < posts) await Promise.all(Array.from({ length: POSTS_AT_ONCE }, post));
    const isAsleep = async () => (await objects.call("bot", "stored")).unclosed === 0;
    await until("the agent to sleep", isAsleep, 600_000, 500);
    await objects.restart();
    await objects.call("bot", "stored");
    const [cpuBefore, memoryBefore] = [cpuMs(objects.pid), memoryMiB(objects.pid, "VmRSS")];
    const { wasm, storage } = await objects.call("bot", "sizes");
    const what = `opening with ${posts.toLocaleString("en")} posts`;
    reportValue(`${what}: CPU time`, cpuMs(objects.pid) - cpuBefore, "ms", CPU_MS_MAX);
    reportValue(`${what}: wasm memory`, wasm / MIB, "MiB");
    reportValue(
      `${what}: growth of the whole process`,
      memoryMiB(objects.pid, "VmHWM") - memoryBefore,
      "MiB",
      MEMORY_MIB_MAX,
    );
    reportValue(`${what}: storage`, storage / MIB, "MiB");
  }
} finally {
  await alice?.close();
  await Promise.all([objects.stop(), deployment.stop()]);
}
