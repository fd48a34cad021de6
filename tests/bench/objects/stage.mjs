// A deployment, a Worker with agents, and users' devices. Start at `Stage.cost`.

import { approvals } from "../../../target/approvals-package/dist/index.js";
import { Endpoint } from "../../../target/client-package/dist/node.js";
import { AgentObjects } from "../../support/agent_objects.mjs";
import { Machine } from "../../support/machine.mjs";
import { OPERATOR } from "../../support/operator.mjs";
import { until } from "../../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../../support/users.mjs";
import { cpuMs } from "../support/cpu.mjs";
import { reportValue } from "../support/figures.mjs";
import { RAISED_LIMITS } from "../support/load.mjs";

export const MIB = 2 ** 20;

export const counted = (count) => count.toLocaleString("en");
export const eventually = (what, probe, everyMs = 100) => until(what, probe, 180_000, everyMs);

export class Stage {
  objects = Object.assign(new AgentObjects(), { credential: PROGRAM_KEY });
  deployment;
  #machine = new Machine([process.execPath]);
  #devices = [];
  #orders = 0;

  async start() {
    const { url } = await this.objects.listen();
    const variables = { ...WITH_USERS, ...OPERATOR, ...RAISED_LIMITS, CONCLAVE_PUSH_LOCAL_ORIGINS: url };
    await this.#machine.start(variables, { direct: true });
    this.deployment = this.#machine.deployment;
    await this.objects.start(this.deployment.url);
  }

  /** Opens a user's one device, for the first time or again. */
  async device(user) {
    const credential = await loginOf(user);
    const quotaBytes = { known: 1e9 };
    const device = await Endpoint.open({ url: this.deployment.url, store: ":memory:", credential, quotaBytes });
    this.#devices.push(device);
    return device;
  }

  /** Opens a user's device in a process of its own. */
  async member(user) {
    return this.#machine.member(undefined, { store: ":memory:", credential: await loginOf(user) });
  }

  /** Makes an agent ask a device's user, or any of `others`. Returns the request's key. */
  async order(agent, { user }, others = []) {
    const key = `${user.slice("user:".length)} ${(this.#orders += 1)}`;
    await this.objects.call(agent, "order", [user, ...others], key);
    return key;
  }

  /** Asks and approves, and resolves when the agent's reply is certified. */
  async approval(agent, device, others) {
    const posts = async () => (await device.conversations()).find(({ address }) => address === `agent:${agent}`)?.posts;
    const before = (await posts()) ?? 0;
    await this.order(agent, device, others);
    await (await approvals(device).next()).approve();
    // The request, the decision, the outcome and the reply.
    await eventually("the reply", async () => (await posts()) >= before + 4, 50);
  }

  /** Resolves when an agent has closed, and nothing is due in it for a minute, apart from the sweep at the full hour. */
  async asleep(agent, openings = 0) {
    await eventually(`an opening of ${agent}`, async () => (await this.objects.call(agent, "log")).openings > openings);
    const isAsleep = async () => {
      const { unclosed, alarm } = await this.objects.call(agent, "stored");
      return unclosed === 0 && (alarm > Date.now() + 60_000 || alarm % 3_600_000 === 0);
    };
    await eventually(`${agent} to sleep`, isAsleep, 1_000);
  }

  /**
   * What a sleeping agent spends from the start of `work` until it sleeps again. No other agent may be awake.
   *
   * `pausesProbe` leaves the probe's own work out of `cpuMs`, and makes `eventMs` and `isolateMiB` meaningless. An error that contains
   * the text `expects` counts in `reports`, and is no failure.
   */
  async cost(agent, work, { pausesProbe = false, expects } = {}) {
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
    const reported = log.errors.slice(before.errors.length);
    const errors = reported.filter((error) => expects === undefined || !error.includes(expects));
    if (errors.length > 0) {
      console.error(`${agent} has failed: ${errors.slice(0, 3).join("; ")}`);
      reportValue(`errors of the agent \`${agent}\` during a measurement`, errors.length, "errors", 0);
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
      reports: reported.length - errors.length,
    };
  }

  async stop() {
    await Promise.all(this.#devices.map((device) => device.close()));
    await Promise.all([this.objects.stop(), this.#machine.stop()]);
  }
}
