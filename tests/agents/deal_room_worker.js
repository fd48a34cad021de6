// The Worker of examples/deal-room, with the name that `AgentObjects` gives to its binding.
import worker from "../../examples/deal-room/worker/index.js";

export * from "../../examples/deal-room/worker/index.js";

export default { fetch: (request, env, ctx) => worker.fetch(request, { ...env, Witness: env.WITNESS }, ctx) };
