// Runs the app in app_worker.js, and its users' devices.

import { Endpoint, withContext } from "../../../target/client-package/dist/node.js";
import { AgentObjects } from "../../support/agent_objects.mjs";
import { RAISED_LIMITS } from "../../support/counting/budget.mjs";
import { waitUntilQuiet } from "../../support/counting/quiet.mjs";
import { OPERATOR } from "../../support/operator.mjs";
import { loginToken, WITH_USERS } from "../../support/users.mjs";
import { cpuMs } from "../support/cpu.mjs";

export class App {
  objects = new AgentObjects();
  #devices = [];

  /** Starts the app, and registers the name of `agent`. */
  static async start(agent) {
    const app = new App();
    await app.objects.listen();
    const variables = {
      ...WITH_USERS,
      ...OPERATOR,
      CONCLAVE_LIMITS_FACTOR: String(RAISED_LIMITS.CONCLAVE_LIMITS_FACTOR),
      CONCLAVE_IDENTIFIER: "features",
      CONCLAVE_FILES_ENABLED: "true",
    };
    await app.objects.start(variables, "tests/bench/features/app_worker.js");
    await app.objects.call(agent, "start");
    return app;
  }

  get url() {
    return `${this.objects.url}/conclave`;
  }

  /** Opens a new device of `user`. */
  async device(user) {
    const options = { store: ":memory:", storageName: crypto.randomUUID(), quotaBytes: { known: 1e9 } };
    const device = await Endpoint.open({ ...options, url: this.url, credential: await loginToken(user) });
    this.#devices.push(device);
    return device;
  }

  /** Returns the CPU time that the Worker, with its backend and agents, uses for `work` and until it is idle again. */
  async cpuMs(work) {
    const resumeProbe = await this.objects.limits.pause();
    try {
      await waitUntilQuiet();
      const beforeMs = cpuMs(this.objects.pid);
      await work();
      await waitUntilQuiet();
      return cpuMs(this.objects.pid) - beforeMs;
    } finally {
      resumeProbe();
    }
  }

  /** Returns the peak memory of the Worker's isolate during `work`, in MiB. */
  async peakMiB(work) {
    await this.objects.limits.take();
    await work();
    return (await this.objects.limits.take()).memoryBytes / 2 ** 20;
  }

  async [Symbol.asyncDispose]() {
    await Promise.all(this.#devices.map((device) => device.close()));
    await this.objects.stop();
  }
}

/** Sends a post to `agent:desk`, optionally in reply to the post `to`, and returns the post and the agent's reply. */
export async function exchange(device, content, to) {
  const context = { at: Date.now(), after: to?.hash ?? null, ...(to && { replyTo: to.hash }) };
  const sent = await device.send("agent:desk", withContext(content, context));
  for await (const { message, acknowledge } of device.messages()) {
    await acknowledge();
    return { sent, reply: message };
  }
  throw new Error("the device closed before the reply");
}
