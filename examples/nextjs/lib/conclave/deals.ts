// The calls that the app's server makes to the Worker. They do not check who is asking, so their callers must.
import "server-only";
import { type EvidenceList, signToken } from "./protocol";

const TIMEOUT_MS = 30_000;

async function callWorker(method: string, dealId: string, query = "", body?: string): Promise<Response> {
  const url = new URL(`/deals/${encodeURIComponent(dealId)}${query}`, process.env.NEXT_PUBLIC_WORKER_URL);
  const headers = { authorization: `Bearer ${await signToken(process.env.WORKER_SECRET, "deals")}` };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(url, { method, headers, body, signal, cache: "no-store" });
  if (response.ok) return response;
  const reason = response.status < 500 ? await response.text() : "see the Worker's log";
  throw new Error(`${method} ${url.href} failed with ${response.status}: ${reason}`);
}

/** Starts a deal's witnesses, or resumes those of a closed deal. Idempotent, so call it again if it fails. */
export async function startDeal(dealId: string, users: readonly [string, string]): Promise<void> {
  await callWorker("PUT", dealId, "", JSON.stringify(users));
}

/** Delivers a deal's pending records, and pauses its witnesses. Idempotent, so call it again if it fails. */
export async function closeDeal(dealId: string): Promise<void> {
  await callWorker("DELETE", dealId);
}

/** Lists all of a deal's stored records and attachments. The lists are empty for an unknown deal. */
export async function listEvidence(dealId: string): Promise<EvidenceList> {
  return (await (await callWorker("GET", dealId)).json()) as EvidenceList;
}

/** Returns a record by its name, or an attachment by its SHA-256 hash, or `null` if it is missing. */
export async function readEvidence(dealId: string, name: string): Promise<Blob | null> {
  const response = await callWorker("GET", dealId, `?name=${encodeURIComponent(name)}`);
  return response.status === 204 ? null : response.blob();
}
