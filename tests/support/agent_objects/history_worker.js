// @ts-nocheck
// An app with its backend, a login and the history route. The header `x-agent` names the agent that has the history.

import { ApprovalAgent, routeApprovals } from "@conclave/approvals/cloudflare";
import { routeConclave } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

export class Agent extends ApprovalAgent {
  options(name) {
    return { name, newDevices: name === "careful" ? "ask" : "accept" };
  }

  ask(to, key) {
    return this.requestApproval(to, { key, text: "Buy?", files: [new File([`quote for ${key}`], "quote.pdf")] });
  }

  async askAndWithdraw(to, keys) {
    for (const key of keys) {
      await this.requestApproval(to, { key, text: "Buy?" });
      await this.withdrawApproval(key);
    }
  }

  async receipt(key) {
    return (await (await this.findApproval(key)).result?.receipt())?.text();
  }
}

/** Believes the user in a cookie or in a bearer token. */
function authenticate({ headers }) {
  const user = headers.get("cookie")?.replace("user=", "") ?? headers.get("authorization")?.replace("Bearer ", "");
  if (user === "throws") throw new Error("the login's own secret");
  if (user === "program") return { agent: "shop" };
  return user ? { user } : null;
}

export default {
  async fetch(request, env, ctx) {
    const agent = request.headers.get("x-agent") ?? "shop";
    const receipts = { agent, users: agent === "private" ? undefined : authenticate };
    const answer =
      (await routeConclave(request, env, ctx, { authenticate })) ??
      (await routeApprovals(request, env.AGENT, { receipts }));
    if (answer) return answer;
    const [, name, method] = new URL(request.url).pathname.split("/");
    return Response.json({ result: await env.AGENT.getByName(name)[method](...(await request.json())) });
  },
};
