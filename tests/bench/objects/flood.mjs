// Measures how much later one user's result comes while another user floods the agent.

import { approvals } from "../../../target/approvals-package/dist/index.js";
import { check, reportValue } from "../support/figures.mjs";
import { eventually, MIB } from "./stage.mjs";

/** What the Worker's handler takes for the text `slow`. */
const HANDLER_MS = 1_000;

/** The goal for the isolate's memory: half of Cloudflare's limit. */
const MIB_MAX = 64;

/** 60 of these are about 2 MiB. Parsed, each is several thousand objects. */
export const NESTED = [{ type: "data", value: Array(100).fill(JSON.parse(`${'{"":'.repeat(58)}0${"}".repeat(58)}`)) }];

const approve = async (endpoint, _, { approvals }) => void (await (await approvals(endpoint).next()).approve());
const send = (endpoint, [content, options]) => endpoint.send("agent:shop", content, options);

/** How many steps of each flood come before the click, and one step. The flooder has its own process, so it delays no click. */
const FLOODS = {
  nudges: [50, (flooder) => flooder.run((endpoint) => endpoint.nudge()).then(() => flooder.run(send, ["quiet"]))],
  orders: [20, (flooder, order) => order().then(() => flooder.run(approve))],
  notices: [60, (flooder) => flooder.run(send, [[{ type: "text", text: "quiet" }, ...NESTED], { until: "stored" }])],
  messages: [20, (flooder) => flooder.run(send, ["slow"])],
};

/** Reports the isolate's memory since the last `limits.take`. Its samples can miss a short peak, so this also checks the peak of wasm memory. */
export async function reportMemory(objects, situation) {
  reportValue(`memory ${situation}`, (await objects.limits.take()).memoryBytes / MIB, "MiB", MIB_MAX);
  check(`the most wasm memory so far, ${situation}`, (await objects.call("shop", "wasmPeak")) / MIB, "MiB", MIB_MAX);
}

export async function measure(stage) {
  await stage.start();
  const { objects } = stage;
  const honest = await stage.device("honest");
  const timeResult = async (beforeClick) => {
    const key = await stage.order("shop", honest);
    const request = await approvals(honest).next();
    await beforeClick?.();
    const clickedMs = performance.now();
    await request.approve();
    await eventually(
      "the result",
      async () => (await objects.call("shop", "log")).results.includes(`${key} approved`),
      20,
    );
    return performance.now() - clickedMs;
  };
  await timeResult();
  const calmMs = await timeResult();
  await objects.limits.take();
  const delaysMs = {};
  for (const [name, [steps, step]] of Object.entries(FLOODS)) {
    const flooder = await stage.member(name);
    const order = () => stage.order("shop", { user: `user:${name}` });
    // The flooder is a known user.
    await order().then(() => flooder.run(approve));
    let done = 0;
    let isOver = false;
    let flood;
    const floodedMs = await timeResult(async () => {
      flood = (async () => {
        for (; !isOver && done < 3 * steps; done += 1) await step(flooder, order);
      })();
      await Promise.race([flood, eventually("the flood", () => done >= steps, 20)]);
    });
    isOver = true;
    await flood;
    await flooder.kill();
    delaysMs[name] = floodedMs - calmMs;
  }
  const { messages, ...others } = delaysMs;
  const what = "delay of a result while another user floods the agent";
  reportValue(`${what} with messages`, messages, "ms", 1_000 + HANDLER_MS);
  reportValue(`${what} in other ways, at worst`, Math.max(...Object.values(others)), "ms", 1_000);
  await reportMemory(objects, "while a user floods the agent");
}
