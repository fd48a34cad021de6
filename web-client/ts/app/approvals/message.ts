/** Tells the messages that only serve an approval from those that an app should answer. */
import { readContent } from "../../rules/content/read.js";
import type { Endpoint } from "../../endpoint/index.js";
import type { Message } from "../../rules/types.js";
import { readDecision, readRequest } from "../../rules/approvals/format.js";
import { Asker } from "./asker.js";

/** How many posts before a decision are searched for its request. Anybody can send a decision, and each post is verified again. */
const SEARCHED_POSTS = 100;

/** Passes on a device's hello. Returns whether the message is a decision on a request of this agent among the 100 posts before it. */
export async function takeForApprovals(endpoint: Endpoint, message: Message): Promise<boolean> {
  const { kind, address, author, postId, content } = message;
  if (readContent(content).signal?.kind === "hello") await Asker.of(endpoint).knock(author);
  const decision = kind === "direct" ? readDecision(content) : undefined;
  if (decision === undefined) return false;
  const { position } = await endpoint.proof(address, postId, { author });
  for await (const post of endpoint.history(address, { after: Math.max(position - SEARCHED_POSTS, 0) })) {
    if (post.position >= position) break;
    if (post.hash === decision.request) return post.author !== author && readRequest(post.content) !== undefined;
  }
  return false;
}
