// The deal room's routes. A deal's two users can read it, but only support staff can change it.
import { withPlacement } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";
import { isSupport, parseUser, sendMail, getSignedInUser } from "./stand_ins.js";
import { witnessNames } from "./witness.js";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
export { Witness } from "./witness.js";

const statusResponse = (code) => new Response(null, { status: code });
const getWitnesses = (env, id) => witnessNames(id).map((name) => withPlacement(env.Witness, env).getByName(name));

// Expected: the body is not valid JSON. The route then rejects the request because its fields are missing.
const readJsonBody = async (request) => (await request.json().catch(() => undefined)) ?? {};

/** Opens a deal. A real app should do this only for an order, because each deal costs two objects and an email. */
async function openDeal(env, user, { title, partner }) {
  const other = parseUser(partner);
  if (other === undefined || other === user || [user, other].some(isSupport)) return statusResponse(400);
  if (typeof title !== "string" || title === "" || title.length > 100) return statusResponse(400);
  const id = crypto.getRandomValues(new Uint8Array(12)).toHex();
  // A real app must first store the id and both users in its own database, because nothing else lists the deals.
  const witnesses = getWitnesses(env, id);
  try {
    for (const witness of witnesses) await witness.startDeal({ id, title, users: [user, other] });
  } catch (error) {
    // Clean up, because a witness that has already started would otherwise wake every day indefinitely.
    await Promise.all(witnesses.map((witness) => witness.erase()));
    throw error;
  }
  await sendMail(other, `${user} has opened a deal with you.`, id);
  return Response.json({ id });
}

async function routeDeal(request, user, witnesses, path) {
  const route = `${request.method} ${path}`;
  const callBothWitnesses = (call) => Promise.all(witnesses.map(call)).then(() => statusResponse(204));
  // Handle deletion first, so that support staff can retry one that failed halfway.
  if (route === "DELETE /" && isSupport(user)) return callBothWitnesses((witness) => witness.erase());

  const [first] = witnesses;
  const deal = await first.deal();
  if (deal === undefined || !(deal.users.includes(user) || isSupport(user))) return statusResponse(404);
  const isOpen = deal.closedAt === undefined;
  const conversationAt = (start) => deal.conversations.find((_, index) => route === `${start}/${index + 1}`);
  const exported = conversationAt("GET /exports");
  // Exporting wakes the witness, so only support staff can export a closed deal.
  if (exported && (isOpen || isSupport(user))) {
    const name = `deal-${deal.id}-${path.split("/").at(-1)}.jsonl`;
    const options = { confirm: true, headers: { "content-disposition": `attachment; filename="${name}"` } };
    if (isSupport(user)) return first.transcript(exported.address, options);
    return first.download(user, exported.address, options);
  }
  if (isSupport(user)) {
    const full = conversationAt("POST /quotas");
    if (full && isOpen) return callBothWitnesses((witness) => witness.grantQuota(full.address));
    if (route === "GET /record") return Response.json(deal);
    const noted = conversationAt("GET /notes");
    if (noted) return Response.json(await first.notes(noted.address));
    // The support page does not wait for an absent member to confirm that the export is complete.
    const shown = conversationAt("GET /files");
    if (shown) return first.transcript(shown.address, { confirm: false });
    if (route === "POST /close") return callBothWitnesses((witness) => witness.close());
  } else if (route === "POST /visit") {
    await first.recordVisit(user);
    return Response.json(deal);
  }
  return statusResponse(403);
}

export default {
  async fetch(request, env, ctx) {
    const authenticate = (call) => (getSignedInUser(call) ? { user: getSignedInUser(call) } : null);
    const response = await routeConclave(request, env, ctx, { authenticate });
    if (response) return response;
    const user = getSignedInUser(request);
    const { origin, pathname } = new URL(request.url);
    if (pathname === "/api/me") return Response.json({ user, isSupport: isSupport(user) });
    if (user === undefined) return statusResponse(401);
    // Reject cross-origin requests, because they could carry the user's cookie.
    if ((request.headers.get("origin") ?? origin) !== origin) return statusResponse(403);
    if (pathname === "/api/deals" && request.method === "POST") return openDeal(env, user, await readJsonBody(request));
    const [, id, path = "/"] = /^\/api\/deals\/([0-9a-f]{24})(\/.+)?$/.exec(pathname) ?? [];
    return id ? routeDeal(request, user, getWitnesses(env, id), path) : statusResponse(404);
  },
};
