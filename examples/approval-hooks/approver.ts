// A model's run must pause until people have decided. It can also stop first, and then nobody should approve in vain. So `ask`
// waits for the decision, and a request is withdrawn when its run stops waiting.

import { Endpoint } from "@conclave/client";
import {
  type ApprovalOptions,
  type ApprovalResult,
  findApproval,
  listApprovals,
  requestApproval,
  withdrawApproval,
} from "@conclave/approvals";

/** `input` is what was signed, with any edit: act on nothing else. A `reason` is for the model. */
type Answer =
  { isApproved: true; key: string; input: unknown; isEdited: boolean } | { isApproved: false; reason: string };

export type Ask = (request: Omit<ApprovalOptions, "key">) => Promise<Answer>;

/** A model that gets only a note, such as "Too much", takes it for the tool's error and tries another way. */
function reasonOf({ outcome, decisions: [rejection] }: ApprovalResult): string {
  if (outcome !== "rejected") return `Nobody approved this: the request is ${outcome}.`;
  const note = rejection?.note ? ` Their note: ${JSON.stringify(rejection.note)}` : "";
  return `A person refused this. Do not work around the refusal.${note}`;
}

/** Opens the agent `name` for one run, which asks `users`. Ctrl-C and SIGTERM abort `stop`: pass it to the SDK. */
export async function withApprover(
  { url, name, users }: { url: string; name: string; users: string[] },
  run: (ask: Ask, stop: AbortController) => Promise<void>,
): Promise<void> {
  const credential = process.env.CONCLAVE_CREDENTIAL;
  // No other process can use this agent meanwhile, so `withdrawAll` ends no request of another run.
  const endpoint = await Endpoint.open({ url, name, share: false, ...(credential && { credential }) });
  const team = users.map((user) => `user:${user}` as const);
  const withdrawals: Promise<unknown>[] = [];
  const withdraw = (key: string) => {
    withdrawals.push(withdrawApproval(endpoint, key, { note: "The run has stopped." }));
    return withdrawals.at(-1);
  };
  const withdrawAll = async () => {
    for await (const { key } of listApprovals(endpoint, { status: "open" })) await withdraw(key);
  };

  const ask: Ask = async (request) => {
    // Never make a key from the model's id of the tool call. Providers repeat those ids, so the second call would get the first
    // one's approval. These runs never resume, so a random key will do.
    const key = crypto.randomUUID();
    try {
      const result = await requestApproval(endpoint, team, { ...request, key });
      const { outcome, input } = result;
      if (outcome === "approved" || outcome === "edited")
        return { isApproved: true, key, input, isEdited: outcome === "edited" };
      return { isApproved: false, reason: reasonOf(result) };
    } catch (error) {
      // For example, the input has more than 30 KB, or the SDK has aborted this call. An abort alone leaves the request open.
      if (await findApproval(endpoint, key)) await withdraw(key);
      return { isApproved: false, reason: `Nobody could be asked: ${error}` };
    }
  };

  const stop = new AbortController();
  // Not `once`: the OpenAI SDK ends the process if it finds no other listener.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => stop.abort());
  try {
    await withdrawAll(); // An earlier run may have crashed.
    await run(ask, stop).finally(withdrawAll);
  } finally {
    // An SDK does not wait for a call that it has aborted, so that call may not have told the person yet.
    // Expected: the error of a withdrawal, which its own caller gets.
    await Promise.allSettled(withdrawals);
    await endpoint.close();
  }
}
