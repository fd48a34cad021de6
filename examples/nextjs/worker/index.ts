// The Worker: Conclave's backend for the browsers at /conclave/, and the deals for the app's server at /deals/.
import { withPlacement } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";
import { type EvidenceList, verifyToken, witnessNames } from "../lib/conclave/protocol";
import { type Deal, evidenceKey } from "./witness";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
export { Witness } from "./witness";

/** A deal's id has no slash, so that its keys in the bucket cannot collide with another deal's. */
const DEAL_ID = /^[\w-]{1,100}$/;

const noContent = () => new Response(null, { status: 204 });
const failure = (status: number, message: string) => new Response(message, { status });
const getWitnesses = async (env: Env, dealId: string) =>
  (await witnessNames(dealId)).map((name) => withPlacement(env.Witness, env).getByName(name));

const isPair = (users: unknown): users is Deal["users"] =>
  Array.isArray(users) &&
  users.length === 2 &&
  users[0] !== users[1] &&
  users.every((user) => typeof user === "string" && user !== "");

async function startDeal(env: Env, id: string, users: unknown): Promise<Response> {
  if (!isPair(users)) return failure(400, "a deal needs the ids of two different users");
  for (const witness of await getWitnesses(env, id))
    if (!(await witness.startDeal({ id, users }))) return failure(409, "this deal already has other users");
  return noContent();
}

async function closeDeal(env: Env, id: string): Promise<Response> {
  // Pause the witness that makes the records last, so that no post is certified after its final record.
  for (const witness of (await getWitnesses(env, id)).reverse()) await witness.pause();
  return noContent();
}

async function listEvidence(env: Env, id: string): Promise<Response> {
  const prefix = evidenceKey(id, "");
  let page = await env.EVIDENCE.list({ prefix });
  const objects = [...page.objects];
  while (page.truncated) {
    page = await env.EVIDENCE.list({ prefix, cursor: page.cursor });
    objects.push(...page.objects);
  }
  objects.sort((a, b) => a.uploaded.getTime() - b.uploaded.getTime());
  const names = objects.map(({ key }) => key.slice(prefix.length));
  // A record's name contains a slash, and an attachment's hash does not.
  const records = names.filter((name) => name.includes("/"));
  const files = names.filter((name) => !name.includes("/"));
  return Response.json({ records, files } satisfies EvidenceList);
}

async function readEvidence(env: Env, id: string, name: string): Promise<Response> {
  const object = await env.EVIDENCE.get(evidenceKey(id, name));
  // A user chose an attachment's contents, so give it a type that no browser renders.
  return object ? new Response(object.body, { headers: { "content-type": "application/octet-stream" } }) : noContent();
}

async function routeDeals(request: Request, env: Env): Promise<Response> {
  const { pathname, searchParams } = new URL(request.url);
  if (!pathname.startsWith("/deals/")) return failure(404, "not found");
  if (!(await verifyToken(env.WORKER_SECRET, "deals", request))) return failure(401, "invalid token");
  const id = pathname.slice("/deals/".length);
  if (!DEAL_ID.test(id)) return failure(400, "a deal's id must be 1 to 100 letters, digits, hyphens or underscores");
  if (request.method === "PUT") return startDeal(env, id, await request.json());
  if (request.method === "DELETE") return closeDeal(env, id);
  const name = searchParams.get("name");
  if (request.method === "GET") return name === null ? listEvidence(env, id) : readEvidence(env, id, name);
  return failure(405, "use PUT, DELETE or GET");
}

export default {
  async fetch(request, env, ctx) {
    const authenticate = async (call: Request) => {
      const claims = await verifyToken(env.WORKER_SECRET, "login", call);
      return claims?.sub ? { user: claims.sub } : null;
    };
    return (await routeConclave(request, env, ctx, { authenticate })) ?? routeDeals(request, env);
  },
} satisfies ExportedHandler<Env>;
