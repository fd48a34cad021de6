/** Makes the receipt of an approval from an agent's own store. It imports nothing that checks one. */
import { readDescriptor } from "../../rules/evidence/certified.js";
import { isDeviceOf } from "../../rules/users/principal.js";
import type { Endpoint } from "../../endpoint/index.js";
import type { AgentAddress, Post } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { encodeHeader } from "./header.js";

/** The certified posts of one approval, all from one direct conversation. */
export interface ReceiptPosts {
  /** The other member of that conversation. */
  readonly conversation: AgentAddress;
  readonly request: Pick<Post, "postId" | "author">;
  readonly decision: Pick<Post, "postId" | "author">;
  readonly outcome?: Pick<Post, "postId" | "author"> | undefined;
  /** The ids of the users whose devices may be the two members. Others are left out. */
  readonly users?: readonly string[];
}

/**
 * Returns the receipt. It has no date if the Registry does not answer within 10 seconds.
 *
 * @throws {@link ConclaveError} `not-found` if a post is not certified, or the signal's reason.
 */
export async function makeReceipt(
  endpoint: Endpoint,
  { conversation, request, decision, outcome, users = [] }: ReceiptPosts,
  { signal }: { readonly signal?: AbortSignal | undefined } = {},
): Promise<Blob> {
  const proofs = await Promise.all(
    [request, decision, ...(outcome ? [outcome] : [])].map(({ postId, author }) =>
      endpoint.proof(conversation, postId, { author, ...(signal && { signal }) }),
    ),
  );
  // Each proof begins with the same line of members.
  const lines = proofs.map(({ file, membership }, index) => (index === 0 ? file : file.slice(membership.length + 1)));
  const named = new Set<string>();
  for (const member of readDescriptor(proofs[0]?.membership ?? "").members.values())
    for (const user of users) if (await isDeviceOf(member, user)) named.add(user);
  const { x: registryKey, rotations = "" } = await endpoint.registryKey();
  const fileOf = (timestamped: boolean, ...more: string[]): Blob => {
    const header = encodeHeader({ registryKey, rotations, timestamped, users: [...named] });
    return new Blob([`${header}\n`, ...lines, ...more], { type: "application/jsonl" });
  };
  const timestamp = await abortable(
    endpoint.timestamp(fileOf(true)).catch(() => undefined),
    signal,
  );
  return timestamp === undefined ? fileOf(false) : fileOf(true, `${timestamp}\n`);
}
