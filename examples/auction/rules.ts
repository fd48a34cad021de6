// The rules of a sealed-bid auction, and the auctioneer's wording. Does no I/O.

import type { AgentAddress, ParsedContent } from "@conclave/client";

/** The maximum number of bidders. With `POSTS_MAX`, it bounds the work of closing an auction. */
export const BIDDERS_MAX = 20;

/** The number of posts, including the auctioneer's, after which a conversation takes no more bids. */
export const POSTS_MAX = 100;

/** An auction's terms. Times are in Unix milliseconds. */
export interface Terms {
  /** The device or program that bids for each bidder, which is also the address of their conversation. */
  readonly bidders: readonly AgentAddress[];
  readonly closesAt: number;
  /** The time by which a bid that arrived before `closesAt` must be certified. */
  readonly graceEndsAt: number;
}

/** A post in a bidder's conversation. */
export interface BidderPost {
  readonly content: Pick<ParsedContent, "body" | "text">;
  /** When the backend received the post, if that is known. */
  readonly time: number | undefined;
  /** The post's index in the conversation, if it is certified. */
  readonly position: number | undefined;
}

export interface Bid {
  readonly bidder: AgentAddress;
  readonly hash: string;
  readonly amount: number;
  readonly time: number;
}

/** What one bidder has bid. */
export interface Bidding {
  readonly bidder: AgentAddress;
  readonly certified: readonly Bid[];
  /** The bids that arrived in time, but are not certified. */
  readonly awaited: readonly Bid[];
}

const formatTime = (time: number): string => new Date(time).toUTCString();

const HOW_TO_BID = 'Send "bid" and a whole number, with nothing else, such as "bid 150".';

/** Returns the bid that a post makes, or the reply that explains why it is not a valid bid. */
export function readBid(
  { content, time, position = 0 }: BidderPost,
  { closesAt }: Terms,
): { amount: number; time: number } | { refusal: string } {
  if (time !== undefined && time > closesAt)
    return { refusal: `Bidding closed on ${formatTime(closesAt)}, before your message arrived.` };
  if (position >= POSTS_MAX)
    return { refusal: `This conversation has reached ${POSTS_MAX} messages, so it takes no more bids.` };
  // A bid has only one part, because a second could add a condition.
  const digits = content.body.length === 1 && /^bid[\s:]*([1-9]\d{0,8})[.!]?$/i.exec(content.text.trim())?.[1];
  if (!digits) return { refusal: `That is not a bid. ${HOW_TO_BID}` };
  if (time === undefined)
    return { refusal: "I cannot tell when that bid arrived, so it does not count. Send it again." };
  return { amount: Number(digits), time };
}

/** Returns the highest certified bid. A tie goes to the earlier one. */
export function winningBid(biddings: readonly Bidding[]): Bid | undefined {
  const bids = biddings.flatMap(({ certified }) => certified);
  return bids.sort((one, other) => other.amount - one.amount || one.time - other.time)[0];
}

export const invitationText = ({ closesAt, graceEndsAt }: Terms): string =>
  `You can bid until ${formatTime(closesAt)}. ${HOW_TO_BID} Bids are secret, and the highest wins. ` +
  "You cannot lower a bid, and it is void if this device is retired before the result. " +
  `Stay online until I confirm your bid, or come back by ${formatTime(graceEndsAt)}.`;

/** Confirms a bid. A bidder who sends a lower one as a correction must not believe that it replaced the first. */
export const confirmationText = (amount: number): string =>
  `I have your bid of ${amount}. If you have sent a higher one, that one stands.`;

export const reminderText = ({ graceEndsAt }: Terms): string =>
  `Your bid arrived in time, but it counts only if you come online by ${formatTime(graceEndsAt)}.`;

/** Returns the result for one bidder. It does not identify the other bidders. */
export function resultText({ bidder, awaited }: Bidding, winner: Bid | undefined): string {
  const buyer = winner?.bidder === bidder ? "you" : "another bidder";
  const result = winner ? `Sold to ${buyer} for ${winner.amount}.` : "Not sold.";
  if (awaited.length === 0) return result;
  return `${result} Your bid of ${Math.max(...awaited.map(({ amount }) => amount))} was not certified in time.`;
}
