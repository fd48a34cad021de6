// The starter's Worker, with the name that `AgentObjects` gives to its binding, and with methods for
// `AgentObjects.call`. assistant_template.test.mjs runs a copy of this file on the assistant template.
import worker, { Assistant as RealAssistant } from "../../apps/cli/init/templates/chat/worker/index.ts";

export * from "../../apps/cli/init/templates/chat/worker/index.ts";

export class Assistant extends RealAssistant {
  #repeats = false;
  #gate;
  #isLate = false;

  /** While it is set, the agent finds that each post arrived long ago. */
  setLate(isLate) {
    this.#isLate = isLate;
  }

  use(action) {
    const get = (endpoint, key) => (key === "receivedAt" ? async () => [1] : endpoint[key]);
    return super.use((endpoint) => action(this.#isLate ? new Proxy(endpoint, { get }) : endpoint));
  }

  /** The next message passes the library's checks, and then waits for `release`. */
  hold() {
    this.#gate = { reached: Promise.withResolvers(), opened: Promise.withResolvers() };
  }

  whenHeld() {
    return this.#gate.reached.promise;
  }

  release() {
    this.#gate.opened.resolve();
  }

  /**
   * The next message is handled twice, as after a crash before its reply is stored. A real retry would take a minute.
   */
  repeatNext() {
    this.#repeats = true;
  }

  async onMessage(message, context) {
    this.#gate?.reached.resolve();
    await this.#gate?.opened.promise;
    if (this.#repeats) await super.onMessage(message, context);
    this.#repeats = false;
    return super.onMessage(message, context);
  }

  hasCertified(address, hash) {
    return this.use(async (endpoint) => (await endpoint.history(address, { last: 1 })).entries[0].hash === hash);
  }

  stored(prefix) {
    return Array.from(this.ctx.storage.kv.list({ prefix }), ([, value]) => value);
  }

  age(prefix, ms) {
    const [[key, question]] = this.ctx.storage.kv.list({ prefix });
    this.ctx.storage.kv.put(key, { ...question, expiresAt: question.expiresAt - ms });
  }
}

export default {
  async fetch(request, env, ctx) {
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (name !== "assistant") return worker.fetch(request, { ...env, Assistant: env.ASSISTANT }, ctx);
    return Response.json({ result: await env.ASSISTANT.getByName(name)[method](...(await request.json())) });
  },
};
