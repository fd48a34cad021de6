// The deal room's routes. A deal's two users can read it, but only support staff can change it.
import { withPlacement } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";
import type { Deal } from "../rules/types.ts";
import { Archive } from "./archive.ts";
import { getSignedInUser, isSupport, nameOf, parseUser, sendMail } from "./stand_ins.ts";
import type { Env } from "./witness.ts";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
export { Recorder, Witness } from "./witness.ts";

/** A stored file is always a download, because a user's HTML or SVG would otherwise run on the app's origin. */
const FILE_HEADERS = {
  "content-type": "application/octet-stream",
  "content-disposition": "attachment",
  "content-security-policy": "sandbox",
  "x-content-type-options": "nosniff",
  "cache-control": "no-store",
};

const json = (value: unknown) => Response.json(value, { headers: { "cache-control": "no-store" } });
const refuse = (status: number, reason: string) => new Response(reason, { status });

function getWitnesses(env: Env, id: string) {
  const recorder = withPlacement(env.RECORDER, env).getByName(`deal-${id}-a`);
  return [recorder, withPlacement(env.WITNESS, env).getByName(`deal-${id}-b`)] as const;
}

/** Opens a deal. A real app should do this only for an order, because each deal costs two objects and an email. */
async function openDeal(request: Request, env: Env, archive: Archive, user: string): Promise<Response> {
  // Expected: the body is not a form, so the checks below fail.
  const { title, partner } = Object.fromEntries(await request.formData().catch(() => []));
  const other = parseUser(partner);
  if (other === undefined) return refuse(400, "Enter the other person's email address.");
  if (other === user || [user, other].some(isSupport)) return refuse(400, "A deal needs two different customers.");
  if (typeof title !== "string" || !/^.{1,100}$/.test(title))
    return refuse(400, "Enter a title of 1 to 100 characters.");
  const id = crypto.getRandomValues(new Uint8Array(12)).toHex();
  const [a, b] = ["a", "b"].map((side) => `agent:deal-${id}-${side}` as const);
  const names = { [`user:${user}`]: nameOf(user), [`user:${other}`]: nameOf(other) };
  const deal = { id, title, users: [user, other], names: { ...names, [a]: "Witness A", [b]: "Witness B" } };
  // List the deal first, so that support can find and delete it if a witness fails to start.
  await archive.saveDeal(deal);
  await archive.addToLists(deal);
  for (const witness of getWitnesses(env, id)) await witness.startDeal(deal, [a, b]);
  await sendMail(other, `${user} has opened a deal with you.`, deal);
  return json({ id });
}

async function routeDeal(route: string, env: Env, archive: Archive, user: string, deal: Deal): Promise<Response> {
  if (/^GET (records|files)\//.test(route)) {
    const body = await archive.readFile(deal.id, route.slice("GET ".length));
    return body ? new Response(body, { headers: FILE_HEADERS }) : refuse(404, "There is no such file.");
  }
  const witnesses = getWitnesses(env, deal.id);
  // The records must stay readable without the recorder.
  const live = await witnesses[0].visit(user).catch((error) => void console.error(error));
  if (route === "POST visit") return json({ ...(await archive.view(deal)), live });
  if (!isSupport(user)) return refuse(403, "Only support can do that.");

  const address = live?.conversations[Number(route.split("/")[1])]?.address;
  if (route.startsWith("GET notes/") && address) return json(await witnesses[0].notes(address));
  if (route.startsWith("POST quotas/") && address && live?.closedAt === undefined) {
    for (const witness of witnesses) await witness.grantQuota(address);
  } else if (route === "POST close") {
    await Promise.all(witnesses.map((witness) => witness.close()));
    await archive.saveDeal({ closedAt: Date.now(), ...deal });
  } else if (route === "DELETE ") {
    // The witnesses go first, because the recorder hands over its pending records.
    await Promise.all(witnesses.map((witness) => witness.erase()));
    await archive.deleteDeal(deal);
  } else return refuse(404, "There is no such route.");
  return json({});
}

export default {
  async fetch(request, env, ctx) {
    const authenticate = (call: Request) => {
      const user = getSignedInUser(call);
      return user ? { user } : null;
    };
    const response = await routeConclave(request, env, ctx, { authenticate });
    if (response) return response;
    const user = getSignedInUser(request);
    const { origin, pathname, searchParams } = new URL(request.url);
    if (pathname === "/api/me") return json({ user, isSupport: isSupport(user) });
    if (user === undefined) return refuse(401, "Sign in first.");
    // Reject cross-origin requests, because they could carry the user's cookie.
    if ((request.headers.get("origin") ?? origin) !== origin) return refuse(403, "The request came from another site.");

    const archive = new Archive(env.DEALS);
    if (pathname === "/api/deals") {
      if (request.method === "POST") return openDeal(request, env, archive, user);
      const owner = isSupport(user) ? parseUser(searchParams.get("user")) : user;
      if (owner === undefined) return refuse(400, "Enter a user's email address.");
      if (request.method === "DELETE" && !isSupport(user)) return refuse(403, "Only support can do that.");
      const deals = await archive.listDeals(owner);
      if (request.method === "DELETE") await archive.eraseUser(owner);
      return json(deals);
    }
    const [, id, path = ""] = /^\/api\/deals\/([0-9a-f]{24})(?:\/([\w./-]{1,200}))?$/.exec(pathname) ?? [];
    const deal = id ? await archive.readDeal(id) : undefined;
    if (!deal || !(deal.users.includes(user) || isSupport(user))) return refuse(404, "There is no such deal.");
    return routeDeal(`${request.method} ${path}`, env, archive, user, deal);
  },
} satisfies ExportedHandler<Env>;
