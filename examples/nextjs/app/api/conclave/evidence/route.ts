// Lists a deal's evidence for the support page or, given a `name`, serves one record or attachment.
import { listEvidence, readEvidence } from "@/lib/conclave/deals";
import { mayReadDeal, namesOf, userOf } from "@/lib/session";

const UNCACHED = { "cache-control": "no-store" };

/** A stored file is always a download, because a user's HTML or SVG would otherwise run on the app's origin. */
const DOWNLOAD = {
  ...UNCACHED,
  "content-type": "application/octet-stream",
  "content-disposition": "attachment",
  "content-security-policy": "sandbox",
  "x-content-type-options": "nosniff",
};

const notFound = () => new Response(null, { status: 404, headers: UNCACHED });

export async function GET(request: Request): Promise<Response> {
  const { dealId, name } = Object.fromEntries(new URL(request.url).searchParams);
  const user = await userOf(request);
  // Require `true` itself, because an empty query result is also truthy.
  if (!user || !dealId || (await mayReadDeal(user, dealId)) !== true) return notFound();
  if (!name)
    return Response.json({ ...(await listEvidence(dealId)), names: await namesOf(dealId) }, { headers: UNCACHED });
  const file = await readEvidence(dealId, name);
  return file ? new Response(file, { headers: DOWNLOAD }) : notFound();
}
