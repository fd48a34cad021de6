// The routes of the deal room. Its two people can read a deal, and only support can close or delete it.
import { routeConclave } from "conclave/worker";
import { isSupport, parseUser, sendMail, userOf } from "./stand_ins.js";
import { witnessNames } from "./witness.js";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
export { Witness } from "./witness.js";

const status = (code) => new Response(null, { status: code });
const witnessesOf = (env, id) => witnessNames(id).map((name) => env.Witness.getByName(name));

// Expected: a body that is no JSON. Its route then finds no field, and refuses it.
const bodyOf = async (request) => (await request.json().catch(() => undefined)) ?? {};

/** A real app opens a deal when somebody orders, because each costs two objects and a mail. */
async function openDeal(env, user, { title, partner }) {
  const other = parseUser(partner);
  if (other === undefined || other === user || [user, other].some(isSupport)) return status(400);
  if (typeof title !== "string" || title === "" || title.length > 100) return status(400);
  const id = crypto.getRandomValues(new Uint8Array(12)).toHex();
  await Promise.all(witnessesOf(env, id).map((witness) => witness.begin({ id, title, users: [user, other] })));
  await sendMail(other, `${user} has opened a deal with you.`, id);
  return Response.json({ id });
}

async function routeDeal(request, user, witnesses, path) {
  const route = `${request.method} ${path}`;
  const onBoth = (call) => Promise.all(witnesses.map(call)).then(() => status(204));
  // This comes first, so that support can repeat a deletion that has failed halfway.
  if (route === "DELETE /" && isSupport(user)) return onBoth((witness) => witness.erase());

  const [first] = witnesses;
  const deal = await first.deal();
  if (deal === undefined || !(deal.users.includes(user) || isSupport(user))) return status(404);
  const exported = deal.conversations.find((_, index) => route === `GET /exports/${index + 1}`);
  if (exported) {
    const headers = { "content-disposition": `attachment; filename="deal-${deal.id}-${path.split("/").at(-1)}.jsonl"` };
    return new Response(await first.transcript(exported.address), { headers });
  }
  if (isSupport(user)) {
    if (route === "GET /record") return Response.json(await first.record());
    if (route === "POST /close") return onBoth((witness) => witness.close());
  } else if (route === "POST /visit") {
    await first.visit(user);
    return Response.json(deal);
  } else if (route === "POST /resume") {
    const { address } = await bodyOf(request);
    return onBoth((witness) => witness.resume(address));
  }
  return status(403);
}

export default {
  async fetch(request, env, ctx) {
    const authenticate = (call) => (userOf(call) ? { user: userOf(call) } : null);
    const answer = await routeConclave(request, env, ctx, { authenticate });
    if (answer) return answer;
    const user = userOf(request);
    const { origin, pathname } = new URL(request.url);
    if (pathname === "/api/me") return Response.json({ user, isSupport: isSupport(user) });
    if (user === undefined) return status(401);
    // A request from another site's page could carry the cookie.
    if ((request.headers.get("origin") ?? origin) !== origin) return status(403);
    if (pathname === "/api/deals" && request.method === "POST") return openDeal(env, user, await bodyOf(request));
    const [, id, path = "/"] = /^\/api\/deals\/([0-9a-f]{24})(\/.+)?$/.exec(pathname) ?? [];
    return id ? routeDeal(request, user, witnessesOf(env, id), path) : status(404);
  },
};
