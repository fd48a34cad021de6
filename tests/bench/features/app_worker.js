// An app that includes the backend, the operator route and two agents. `desk` replies to every post and takes orders,
// and `witness` only receives records. `POST /NAME/METHOD` calls a method on the agent NAME.

import { contentText } from "@conclave/client";
import { readChoice } from "@conclave/client/app";
import { Approvals } from "@conclave/client/cloudflare";
import { ACTIONS } from "../../../apps/cli/init/templates/chat/worker/actions.ts";
import { WORDING } from "../../../apps/cli/init/templates/chat/worker/wording.ts";
import app, { Agent as Base } from "../../support/agent_objects/with_operator.js";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

export class Agent extends Base {
  #approvals = new Approvals(this, { actions: ACTIONS, wording: WORDING });
  #onNextRecord;

  constructor(ctx, env) {
    super(ctx, env);
    if (ctx.id.name === "witness") this.onMessage = undefined;
    else this.onRecord = undefined;
  }

  options() {
    return { quotaBytes: { known: 1e9 } };
  }

  onMessage(message, context) {
    if (readChoice(message)) return this.#approvals.answer(message, context);
    const [, item] = /^order (.*)/.exec(contentText(message.content)) ?? [];
    if (item === undefined) return super.onMessage(message);
    return this.#approvals.propose(message, context, { action: "order", terms: { item } });
  }

  receipt(user, id) {
    return new TextDecoder().decode(this.#approvals.receipt(user, id));
  }

  onRecord({ address, posts, hasWarnings }) {
    this.#onNextRecord?.({ address, hasWarnings, posts: posts.length, isReliable: posts.at(-1).isReliable });
  }

  /** Resolves with a summary of the next record that has `count` posts. */
  nextRecord(count) {
    return new Promise((resolve) => (this.#onNextRecord = (record) => record.posts === count && resolve(record)));
  }
}

export default {
  async fetch(request, env, ctx) {
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (name !== "witness") return app.fetch(request, env, ctx);
    return Response.json({ result: await env.AGENT.getByName(name)[method](...(await request.json())) });
  },
};
