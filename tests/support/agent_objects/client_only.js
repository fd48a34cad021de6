// @ts-nocheck
// An app that has only `@conclave/client`: its backend, a plain `AgentObject` and the operator's route. `POST /NAME/METHOD` calls a method.

import { contentText } from "@conclave/client";
import { AgentObject, agentWithSecret, routeOperator } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";
import { placesOf } from "./places.js";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

export class Agent extends AgentObject {
  options() {
    return this.ctx.storage.kv.get("deployed") ?? {};
  }

  onMessage({ content }) {
    return `re: ${contentText(content)}`;
  }

  /** Stands for a deploy with other options. It takes effect at the next opening. */
  deploy(options) {
    this.ctx.storage.kv.put("deployed", options);
  }

  placesOf(text) {
    return placesOf(this.ctx.storage, text);
  }
}

export default {
  async fetch(request, env, ctx) {
    const authenticateOperator = agentWithSecret("desk", env.CONCLAVE_OPERATOR_TOKEN);
    const answer =
      (await routeOperator(request, env.AGENT, { authenticateOperator })) ?? (await routeConclave(request, env, ctx));
    if (answer) return answer;
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (name !== "desk") return new Response(null, { status: 404 });
    return Response.json({ result: await env.AGENT.getByName(name)[method](...(await request.json())) });
  },
};
