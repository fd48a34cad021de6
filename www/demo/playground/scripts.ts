/**
 * The posts that the playground's automated members send. Ada and Ben use fixed lines, and Tally computes its replies
 * from its own copy of the history.
 */
import { type Address, contentText, type Endpoint, type Message } from "@conclave/client";
import { verify } from "@conclave/client/verify";

import { formatCount } from "../format.js";
import { addressFor, type Role, roomAddress } from "./roles.js";

export const FIRST_POST =
  "Welcome! Ben is selling his bike. Let’s agree on the price here, so that we can all prove it later.";
const OFFER = "It’s yours for 120, lights included.";
const HELP =
  "I’m a small program, and a member like you. Write “Tally, check” and I’ll verify my copy of this history.";

/** The posts that the scripted member Ben sends while all other members are offline. */
export const WRITTEN_UNSEEN = [
  "Are you there?",
  "I can bring the bike on Friday.",
  "Ring twice. Bye for now!",
] as const;

/** Posts that the visitor can send with one tap. */
export const SUGGESTIONS = ["Would you take 100?", "Tally, check", "Deal!"] as const;

/** Returns the scripted reply of the member `role` to a post, or `undefined` if it should not reply. */
export async function scriptedReply(
  role: Role,
  endpoint: Endpoint,
  { address, sender, content, kind }: Message,
): Promise<string | undefined> {
  const text = contentText(content);
  if (sender === addressFor("ada")) return role === "ben" && text === FIRST_POST ? OFFER : undefined;
  if (sender === addressFor("ben")) return role === "tally" && text === OFFER ? HELP : undefined;
  if (sender === addressFor("tally")) return undefined;
  const isAddressed = kind === "direct" || new RegExp(`\\b${role}\\b`, "i").test(text);
  if (role === "tally")
    return !isAddressed ? undefined : /\bcheck\b/i.test(text) ? verifyHistory(endpoint, address) : HELP;
  if (role === "ben" && text === SUGGESTIONS[0]) return "All right, 100. You have that in writing now.";
  if (role === "ada" && text === SUGGESTIONS[2])
    return "Witnessed. Now try the experiments: can Ben make it look as if you had offered more?";
  if (isAddressed)
    return "I only know a few lines, but my signatures are real. Invite a friend for a proper conversation.";
  if (
    role === "ada" &&
    address === roomAddress() &&
    !SUGGESTIONS.some((known) => known === text) &&
    (await isFirstVisitorPost(endpoint))
  ) {
    return "That’s on the record. Choose “Certified” under your post to see who signed it and who stored it.";
  }
  return undefined;
}

/** Returns whether the conversation has exactly one post after the three scripted opening posts. */
async function isFirstVisitorPost(endpoint: Endpoint): Promise<boolean> {
  return (await endpoint.history(roomAddress(), { limit: 1 })).total === 4;
}

async function verifyHistory(endpoint: Endpoint, address: Address): Promise<string> {
  const result = await verify(await endpoint.export(address, { ending: false }), await endpoint.registryKey());
  if (!result.signaturesValid) return `My copy does not verify: ${result.reason}.`;
  const signatures = result.posts.flatMap((post) => [...post.actionSigners, ...post.durabilitySigners]);
  return `I checked ${formatCount(result.posts.length, "post")} and ${signatures.length} signatures in my own copy. All are valid, and no post is missing in between.`;
}
