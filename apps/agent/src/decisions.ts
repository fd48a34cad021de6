/** The addressee's side of approvals, for the MCP tools and the commands: the requests that this agent has got. */
import type { Endpoint } from "@conclave/client";
import { type Approval, approvals, type ApproveOptions, type Verdict } from "@conclave/approvals";
import { toAgent } from "./addresses.js";
import { termsView, within } from "./approvals.js";
import type { Allowlist } from "./allowlist.js";
import { AgentError } from "./errors.js";
import type { Folder } from "./folder.js";

/** A request as plain JSON. It lacks the other addressees' decisions, because those agents may be outside the allowlist. */
export function requestView(request: Approval) {
  const { status, asker, isKnown, editable, files, warnings } = request;
  const labels = files.map(({ name, type, size }) => ({ name, type, size }));
  return { status, asker, known: isKnown, ...termsView(request), editable, files: labels, warnings };
}

const isAdmitted = (allowlist: Allowlist, { asker, isKnown }: Approval): boolean =>
  allowlist.admits({ standing: isKnown ? "known" : "stranger", message: { sender: asker } });

/** The open requests: those of known askers first, and then the oldest. If there is none, waits up to `waitMs` for one. */
export async function openRequests(
  endpoint: Endpoint,
  allowlist: Allowlist,
  from: string | undefined,
  waitMs: number | undefined,
  signal: AbortSignal,
): Promise<Approval[]> {
  const isWanted = (request: Approval): boolean =>
    request.status === "open" && (!from || request.asker === toAgent(from)) && isAdmitted(allowlist, request);
  const requests = await watch(endpoint, (all) => all.some(isWanted), waitMs, signal);
  return requests
    .filter(isWanted)
    .reverse()
    .sort((one, other) => Number(other.isKnown) - Number(one.isKnown));
}

/** Decides, and waits up to `waitMs` until the decision has left. The status `sending` means that it is only stored. */
export async function decide(
  endpoint: Endpoint,
  allowlist: Allowlist,
  id: string,
  { verdict, edit, note }: ApproveOptions & { readonly verdict: Verdict },
  waitMs: number,
  signal: AbortSignal,
): Promise<Pick<Approval, "id" | "status">> {
  const request = await findRequest(endpoint, allowlist, id);
  if (verdict === "reject" && Object.keys(edit ?? {}).length > 0)
    throw new AgentError("usage", "only an approval can have an edit");
  await (verdict === "approve" ? request.approve({ edit, note }) : request.reject({ note }));
  const statusIn = (all: readonly Approval[]) => all.find((one) => one.id === id)?.status ?? "sending";
  const requests = await watch(endpoint, (all) => !["open", "sending"].includes(statusIn(all)), waitMs, signal);
  return { id, status: statusIn(requests) };
}

/** Saves the files of a request, and its receipt if the asker has ended it. Returns their paths. */
export async function saveRequest(
  endpoint: Endpoint,
  allowlist: Allowlist,
  folder: Folder,
  id: string,
  signal: AbortSignal,
) {
  const request = await findRequest(endpoint, allowlist, id);
  const files: string[] = [];
  for (const file of request.files) files.push(await folder.saveBlob(file.name, await file.blob({ signal })));
  const receipt = request.decidedAt === undefined ? undefined : await request.receipt();
  return { id, status: request.status, files, receipt: receipt && (await folder.saveBlob("receipt.json", receipt)) };
}

async function findRequest(endpoint: Endpoint, allowlist: Allowlist, id: string): Promise<Approval> {
  const list = approvals(endpoint);
  for (let state = await list.load(); ; state = list.get()) {
    const request = state.requests.find((one) => one.id === id && isAdmitted(allowlist, one));
    if (request !== undefined) return request;
    if (!state.hasOlder) throw new AgentError("not-received", `this agent has got no request with the id ${id}`);
    await state.loadOlder();
  }
}

/** Resolves with the requests when `isDone` holds for them, or when `waitMs` have passed. */
async function watch(
  endpoint: Endpoint,
  isDone: (requests: readonly Approval[]) => boolean,
  waitMs: number | undefined,
  signal: AbortSignal,
): Promise<readonly Approval[]> {
  const list = approvals(endpoint);
  let changed = (): void => undefined;
  const unsubscribe = list.subscribe(() => changed());
  try {
    await list.load();
    await within(waitMs, signal, async (waiting) => {
      waiting.addEventListener("abort", () => changed());
      while (!isDone(list.get().requests)) {
        waiting.throwIfAborted();
        const change = new Promise<void>((resolve) => (changed = resolve));
        // `load` throws why the endpoint has ended.
        await Promise.race([change, endpoint.closed.then(() => list.load())]);
      }
    });
    return list.get().requests;
  } finally {
    unsubscribe();
  }
}
