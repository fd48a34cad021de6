/** Looks up whether the engine has taken a post from the outbox, which a crash or a repeated call can leave unknown. */
import { type CertifiedRecord, readDescriptor, toHistoryEntry } from "../rules/evidence/history_lines.js";
import type { Address } from "../rules/types.js";
import { readLines } from "../store/history.js";
import type { OwnedStore } from "../store/owned_store.js";

export interface PostPlace {
  readonly address: Address;
  readonly postId: string;
}

/** Returns the hash of this agent's post, certified or not, or `undefined` if the engine does not have it. */
export async function findOwnPost(store: OwnedStore, { address, postId }: PostPlace): Promise<string | undefined> {
  // Look in the order in which a post moves, so that it cannot be missed on its way.
  const uncertified = store.state.posts.find((post) => post.author === store.address && post.postId === postId);
  if (uncertified !== undefined) return uncertified.hash;
  const query = { start: { post: postId }, author: store.address };
  // Expected: `not-found`. After any other failure the post is sent again, which the engine ignores.
  const page = await readLines(store, address, query, 1, undefined).catch(() => undefined);
  const [line] = page?.items ?? [];
  if (page === undefined || line === undefined) return undefined;
  return toHistoryEntry(JSON.parse(line) as CertifiedRecord, 0, readDescriptor(page.descriptor).members).hash;
}
