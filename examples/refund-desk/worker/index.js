import { env } from "cloudflare:workers";
import { ApprovalAgent } from "@conclave/approvals/cloudflare";
import { routeConclave } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

const TEAM = ["user:ann@example.org", "user:ben@example.org", "user:cem@example.org"];
const MANAGER = "user:mia@example.org";
const DEPUTY = "user:max@example.org";
const AUDITOR = "user:aud@example.org";
const STATUS_OF_ERROR = { "not-found": 404, "idempotency-conflict": 409 };
// After a restore, an agent that has lost its key or has gone back in time refuses until you deploy its successor.
const NEEDS_SUCCESSOR = ["name-taken", "agent-lost"];
const forManager = ({ key, text, input }) => ({ key: `${key}/manager`, text, input, causedBy: customerOf(key) });

// Nobody is asked about their own refund.
const customerOf = (key) => `user:${key.split("/")[0]}`;
const teamFor = (key) => TEAM.filter((user) => user !== customerOf(key));
const managerFor = (key) => (customerOf(key) === MANAGER ? DEPUTY : MANAGER);

/** A person must have one id, or Ann could ask as `Ann+shop@…` and approve as `ann@…`. An id has no slash. */
function idOf(address = "") {
  const [, name, domain] = /^([\w.-]+)(?:\+[\w.+-]*)?(@[\w.-]*\w)$/.exec(address) ?? [];
  return name && `${name}${domain}`.toLowerCase();
}

// STAND-INS: the login believes any address, and mails and payments go to the log. No deploy uploads .dev.vars.
if (env.STAND_IN_LOGIN !== "local") throw new Error("Replace the login, or put STAND_IN_LOGIN=local into .dev.vars.");
const userOf = (request) => idOf(request.headers.get("cookie")?.match(/(?:^|; )user=([^;]+)/)?.[1]);
const sendMail = async (to, text, link) => console.log(`Mail to ${to}: ${text} ${link}`);
const pay = async (euros, idempotencyKey) => console.log(`Paid ${euros} EUR for ${idempotencyKey}`);

export class Desk extends ApprovalAgent {
  refund(key, euros) {
    const rule = euros < 100 ? { editable: { euros: { type: "number", minimum: 0.01, maximum: euros } } } : { need: 2 };
    const expiresAt = Date.now() + env.TEAM_SECONDS * 1000;
    const request = { key, text: `Refund the order ${key}?`, input: { euros }, causedBy: customerOf(key), expiresAt };
    return this.#ask(teamFor(key), { ...request, ...rule });
  }

  async cancel(key) {
    const result = await this.withdrawApproval(key, { note: "The customer has cancelled." });
    if (result.outcome !== "expired" || key.endsWith("/manager")) return result.outcome;
    // `onApproval` may not have asked the manager yet. It then finds that request withdrawn.
    await this.requestApproval(managerFor(key), forManager(result));
    return this.cancel(`${key}/manager`);
  }

  async receipts(month) {
    const since = new Date(month);
    const until = new Date(month);
    const receipts = {};
    until.setUTCMonth(since.getUTCMonth() + 1);
    for await (const { key, result } of this.listApprovals({ since, until })) {
      if (result) receipts[key] = await (await result.receipt()).text();
    }
    return receipts;
  }

  async onApproval(result) {
    const { key, outcome, input } = result;
    if (outcome === "approved" || outcome === "edited") await pay(input.euros, key);
    if (outcome === "expired" && !key.endsWith("/manager")) await this.#ask([managerFor(key)], forManager(result));
  }

  async #ask(users, request) {
    await this.requestApproval(users, request);
    const { status } = await this.findApproval(request.key);
    const link = `${env.PAGE_URL}?key=${encodeURIComponent(request.key)}`;
    if (status === "open") for (const user of users) await sendMail(user.slice("user:".length), request.text, link);
    return status;
  }
}

/** A key begins with its customer, so nobody can cancel another's refund. A real shop also checks the order. */
function callDesk(desk, user, method, { pathname, searchParams }) {
  const order = /^\/api\/refunds\/(\d+)$/.exec(pathname)?.[1];
  const euros = Number(searchParams.get("euros"));
  const month = /^\/api\/receipts\/(\d{4}-(0[1-9]|1[0-2]))$/.exec(pathname)?.[1];
  if (order && method === "PUT" && euros >= 0.01 && euros <= 1e6) return desk.refund(`${user}/${order}`, euros);
  if (order && method === "DELETE") return desk.cancel(`${user}/${order}`);
  if (month && `user:${user}` === AUDITOR) return desk.receipts(month);
}

export default {
  async fetch(request, env, ctx) {
    const authenticate = (call) => (userOf(call) ? { user: userOf(call) } : null);
    const answer = await routeConclave(request, env, ctx, { authenticate });
    if (answer || !userOf(request)) return answer ?? new Response(null, { status: 401 });
    try {
      const result = await callDesk(env.Desk.getByName("desk"), userOf(request), request.method, new URL(request.url));
      return result ? Response.json(result) : new Response(null, { status: 400 });
    } catch (error) {
      if (error.code in STATUS_OF_ERROR) return new Response(error.message, { status: STATUS_OF_ERROR[error.code] });
      if (!error.retryable && !NEEDS_SUCCESSOR.includes(error.code)) throw error;
      console.warn("the desk is unavailable:", error);
      return new Response("The desk is unavailable for now. Try again later.", { status: 503 });
    }
  },
};
