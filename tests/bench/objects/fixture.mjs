// The fixture for the `AgentObject` benchmarks: a deployment, a Worker that hosts agents, and users' devices. Start
// reading at `BenchFixture.cost`.

import { Endpoint } from "../../../target/client-package/dist/node.js";
import { AgentObjects } from "../../support/agent_objects.mjs";
import { RAISED_LIMITS } from "../../support/counting/budget.mjs";
import { Machine } from "../../support/machine.mjs";
import { OPERATOR } from "../../support/operator.mjs";
import { until } from "../../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../../support/users.mjs";
import { cpuMs } from "../support/cpu.mjs";
import { reportCount } from "../support/figures.mjs";

export const MIB = 2 ** 20;

export const formatCount = (count) => count.toLocaleString("en");
export const eventually = (what, probe, everyMs = 100) => until(what, probe, 180_000, everyMs);

export async function repeat(count, work) {
  for (let done = 0; done < count; done += 1) await work();
}

/** Returns the number of certified posts in a device's conversation with an agent. */
export const countPostsWith = async (agent, device) =>
  (await device.conversations()).find(({ address }) => address === `agent:${agent}`)?.posts ?? 0;

export class BenchFixture {
  objects = Object.assign(new AgentObjects(), { credential: PROGRAM_KEY });
  deployment;
  #machine = new Machine([process.execPath]);
  #devices = [];
  #posts = 0;

  /** Starts the deployment and the Worker, and registers the names of `agents`. */
  async start(...agents) {
    const { url } = await this.objects.listen();
    const variables = { ...WITH_USERS, ...OPERATOR, ...RAISED_LIMITS, CONCLAVE_PUSH_LOCAL_ORIGINS: url };
    await this.#machine.start(variables, { direct: true });
    this.deployment = this.#machine.deployment;
    await this.objects.start(this.deployment.url);
    for (const agent of agents) await this.objects.call(agent, "start");
  }

  /** Opens the single device of `user`, creating it on the first call. */
  async device(user) {
    const credential = await loginToken(user);
    const quotaBytes = { known: 1e9 };
    const device = await Endpoint.open({ url: this.deployment.url, store: ":memory:", credential, quotaBytes });
    this.#devices.push(device);
    return device;
  }

  /** Opens a device of `user` in a separate process. */
  async member(user) {
    return this.#machine.member(undefined, { store: ":memory:", credential: await loginToken(user) });
  }

  /**
   * Has an agent send a post to a device, which may be offline. Resolves with the post's text once the agent has stored
   * it.
   */
  async post(agent, { address }) {
    const text = `post ${(this.#posts += 1)}`;
    await this.objects.call(agent, "say", address, text);
    return text;
  }

  /** Runs one exchange: the device sends a post and the agent replies. Resolves when both posts are certified. */
  async exchange(agent, device) {
    const before = await countPostsWith(agent, device);
    await device.send(`agent:${agent}`, "hello");
    await eventually("the answer", async () => (await countPostsWith(agent, device)) >= before + 2, 50);
  }

  /**
   * Waits until an agent has been opened more than `openings` times, has closed again, and has no alarm due within a
   * minute.
   */
  async asleep(agent, openings = 0) {
    await eventually(`an opening of ${agent}`, async () => (await this.objects.call(agent, "log")).openings > openings);
    const isAsleep = async () => {
      const { unclosed, alarm } = await this.objects.call(agent, "stored");
      return unclosed === 0 && alarm > Date.now() + 60_000;
    };
    await eventually(`${agent} to sleep`, isAsleep, 1_000);
  }

  /**
   * Measures the resources that a sleeping agent uses from the start of `work` until it is asleep again. No other agent
   * may be awake.
   *
   * `pausesProbe` excludes the probe's own work from `cpuMs`, but makes `eventMs` and `isolateMiB` meaningless.
   */
  async cost(agent, work, { pausesProbe = false } = {}) {
    const { objects } = this;
    await objects.limits.take();
    const resume = pausesProbe ? await objects.limits.pause() : undefined;
    const before = await objects.call(agent, "log");
    const cpuBefore = cpuMs(objects.pid);
    await work()
      .then(() => this.asleep(agent, before.openings))
      .finally(resume);
    const spentMs = cpuMs(objects.pid) - cpuBefore;
    const log = await objects.call(agent, "log");
    const { rowsRead, rowsWritten, memoryBytes, cpuMs: eventMs } = await objects.limits.take();
    const errors = log.errors.slice(before.errors.length);
    if (errors.length > 0) {
      console.error(`${agent} has failed: ${errors.slice(0, 3).join("; ")}`);
      reportCount(`errors of the agent \`${agent}\` during a measurement`, errors.length, "errors", { goal: 0 });
    }
    return {
      cpuMs: spentMs,
      eventMs,
      rowsRead,
      rowsWritten: rowsWritten + log.otherWrites - before.otherWrites,
      wasmMiB: log.wasmBytes / MIB,
      isolateMiB: memoryBytes / MIB,
      publishes: log.publishes - before.publishes,
      openings: log.openings - before.openings,
    };
  }

  async stop() {
    await Promise.all(this.#devices.map((device) => device.close()));
    await Promise.all([this.objects.stop(), this.#machine.stop()]);
  }
}
