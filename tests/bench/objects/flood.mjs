// Measures how much one user's message is delayed while another user floods the agent.

import { checkCount, reportCount, reportValue } from "../support/figures.mjs";
import { eventually, MIB } from "./fixture.mjs";

/** How long the Worker's message handler takes for the text `slow`. */
const HANDLER_MS = 1_000;

/** The goal for the isolate's memory: half of Cloudflare's limit. */
const MIB_MAX = 64;

/** Deeply nested post content, which parses into several thousand objects. Sixty such posts total about 2 MiB. */
export const NESTED = [{ type: "data", value: Array(100).fill(JSON.parse(`${'{"":'.repeat(58)}0${"}".repeat(58)}`)) }];

const send = (endpoint, [content, options]) => endpoint.send("agent:assistant", content, options);

/**
 * The kinds of flood. Each entry has the number of steps to run before the honest user sends a message, and a function
 * that runs one step. The flooder runs in its own process, so that it cannot slow down the honest sender.
 */
const FLOODS = {
  nudges: [50, (flooder) => flooder.run((endpoint) => endpoint.nudge()).then(() => flooder.run(send, ["quiet"]))],
  exchanges: [40, (flooder) => flooder.run(send, ["hello"])],
  notices: [60, (flooder) => flooder.run(send, [[{ type: "text", text: "quiet" }, ...NESTED], { until: "stored" }])],
  messages: [20, (flooder) => flooder.run(send, ["slow"])],
};

/**
 * Reports the isolate's memory use since the last `limits.take`. Sampling can miss a short spike, so this also checks
 * the peak size of wasm memory.
 */
export async function reportMemory(objects, situation) {
  reportCount(`memory ${situation}`, (await objects.limits.take()).memoryBytes / MIB, "MiB", { goal: MIB_MAX });
  checkCount(`the most wasm memory so far, ${situation}`, (await objects.call("assistant", "wasmPeak")) / MIB, "MiB", {
    goal: MIB_MAX,
  });
}

export async function measure(stage) {
  await stage.start("assistant");
  const { objects } = stage;
  const honest = await stage.device("honest");
  const timeMessage = async (text) => {
    const sentMs = performance.now();
    await honest.send("agent:assistant", text);
    await eventually("the message", async () => (await objects.call("assistant", "log")).handled.includes(text), 20);
    return performance.now() - sentMs;
  };
  await stage.exchange("assistant", honest);
  const calmMs = await timeMessage("calm");
  await objects.limits.take();
  const delaysMs = {};
  for (const [name, [steps, step]] of Object.entries(FLOODS)) {
    const flooder = await stage.member(name);
    // Exchange one message first, so that the agent treats the flooder as a known user.
    await flooder.run(send, ["hello"]);
    await flooder.run((endpoint) => endpoint.messages().next().then(Boolean));
    let done = 0;
    let isOver = false;
    const flood = (async () => {
      for (; !isOver && done < 3 * steps; done += 1) await step(flooder);
    })();
    await Promise.race([flood, eventually("the flood", () => done >= steps, 20)]);
    const floodedMs = await timeMessage(`amid ${name}`);
    isOver = true;
    await flood;
    await flooder.kill();
    delaysMs[name] = floodedMs - calmMs;
  }
  const { messages, ...others } = delaysMs;
  const what = "delay of a message while another user floods the agent";
  reportValue(`${what} with slow messages`, messages, "ms", 1_000 + HANDLER_MS);
  reportValue(`${what} in other ways, at worst`, Math.max(...Object.values(others)), "ms", 1_000);
  await reportMemory(objects, "while a user floods the agent");
}
