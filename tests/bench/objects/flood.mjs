// Measures how much later one user's message is handled while another user floods the agent.

import { checkCount, reportCount, reportValue } from "../support/figures.mjs";
import { eventually, MIB } from "./fixture.mjs";

/** What the Worker's handler takes for the text `slow`. */
const HANDLER_MS = 1_000;

/** The goal for the isolate's memory: half of Cloudflare's limit. */
const MIB_MAX = 64;

/** 60 of these are about 2 MiB. Parsed, each is several thousand objects. */
export const NESTED = [{ type: "data", value: Array(100).fill(JSON.parse(`${'{"":'.repeat(58)}0${"}".repeat(58)}`)) }];

const send = (endpoint, [content, options]) => endpoint.send("agent:assistant", content, options);

/**
 * How many steps of each flood come before the honest message, and one step. The flooder has its own process, so it
 * cannot slow the sender.
 */
const FLOODS = {
  nudges: [50, (flooder) => flooder.run((endpoint) => endpoint.nudge()).then(() => flooder.run(send, ["quiet"]))],
  exchanges: [40, (flooder) => flooder.run(send, ["hello"])],
  notices: [60, (flooder) => flooder.run(send, [[{ type: "text", text: "quiet" }, ...NESTED], { until: "stored" }])],
  messages: [20, (flooder) => flooder.run(send, ["slow"])],
};

/**
 * Reports the isolate's memory since the last `limits.take`. Its samples can miss a short peak, so this also checks the
 * peak of wasm memory.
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
    // The agent's answer makes the flooder a known user.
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
