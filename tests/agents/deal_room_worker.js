// Wraps the Worker of examples/deal-room to use the binding name that `AgentObjects` provides. A request for
// `/witnesses/DEAL/METHOD` calls that method on both witnesses, so that a test can control the order of events.
import worker from "../../examples/deal-room/worker/index.js";
import { Witness as RealWitness, witnessNames } from "../../examples/deal-room/worker/witness.js";

export * from "../../examples/deal-room/worker/index.js";

export class Witness extends RealWitness {
  #release;

  holdExports() {
    this.#release = Promise.withResolvers();
  }

  releaseExports() {
    this.#release.resolve();
  }

  async transcript(address, options) {
    await this.#release?.promise;
    return super.transcript(address, options);
  }
}

export default {
  async fetch(request, env, ctx) {
    const [, route, id, method] = new URL(request.url).pathname.split("/");
    if (route !== "witnesses") return worker.fetch(request, { ...env, Witness: env.WITNESS }, ctx);
    await Promise.all(witnessNames(id).map((name) => env.WITNESS.getByName(name)[method]()));
    return new Response();
  },
};
