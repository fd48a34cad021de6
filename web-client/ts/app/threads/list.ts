/** The observable list behind `threads`: a summary of each chat thread with its last message and unread count, the newest first. */
import type { Address } from "../../rules/types.js";
import { type Live, LiveValue } from "./live.js";
import { lastOfEach, type Listed, newestFirst } from "../../rules/threads/order.js";
import type { ConversationInfo } from "../../rules/threads/overview.js";
import type { StoreSnapshot, Source } from "./source.js";
import { Tail } from "./tail.js";
import type { Row, ThreadAddress, ThreadSummary } from "../../rules/threads/types.js";

/** How many posts of each conversation are read to find the last message. Some posts have no row. */
const LAST_POSTS = 4;

export function threadList(source: Source): Live<readonly ThreadSummary[] | undefined> {
  const tails = new Map<Address, Tail>();

  const entriesOf = ({ address, posts }: ConversationInfo) => {
    const tail = tails.get(address) ?? new Tail(source.endpoint, address);
    tails.set(address, tail);
    // One damaged history must not hide the other threads. Its own thread reports the error.
    return tail.read(posts - LAST_POSTS, posts).catch((error: unknown) => {
      source.endpoint.log.failed("reading a history", error, { conversation: address });
      return [];
    });
  };

  const timeOf = async (
    { conversation, hash, at }: Row,
    conversations: readonly ConversationInfo[],
  ): Promise<number> =>
    conversation !== undefined && hash !== undefined && conversations.some(({ address }) => address === conversation)
      ? source.arrivals.timeOf(conversation, { hash, at })
      : // A waiting message or a copy, whose time is the own user's.
        (at ?? 0);

  /** A user's thread has several conversations, and the newest message can be the last of any. */
  const newestOf = async (rows: readonly Row[], conversations: readonly ConversationInfo[]) => {
    let newest: { last?: Row; time?: number } = {};
    const messages = rows.filter(({ kind }) => kind === "post");
    for (const last of lastOfEach(messages, ({ conversation }) => conversation)) {
      const time = await timeOf(last, conversations);
      if (time >= (newest.time ?? 0)) newest = { last, time };
    }
    return newest;
  };

  const summarize = async (address: ThreadAddress, snapshot: StoreSnapshot): Promise<Listed[]> => {
    const { overview } = snapshot;
    if (overview.isBlocked(address)) return [];
    const conversations = overview.conversationsOf(address);
    const { rows, unread } = await source.read(address, snapshot, entriesOf);
    const { last, time } = await newestOf(rows, conversations);
    // Conversations that only carry copies, and copies that do not count, make no thread.
    if (last === undefined && conversations.every(({ isOwnDevice }) => isOwnDevice)) return [];
    const isInvitation = conversations.some(({ invitation }) => invitation !== undefined);
    return [{ summary: { address, members: overview.membersOf(address), last, unread, isInvitation }, time }];
  };

  const read = async (): Promise<ThreadSummary[]> => {
    const snapshot = await source.snapshot();
    const listed: Listed[] = [];
    for (const address of new Set([...snapshot.overview.threads(), ...(await source.copiedThreads(snapshot))]))
      listed.push(...(await summarize(address, snapshot)));
    return newestFirst(listed);
  };

  return new LiveValue<readonly ThreadSummary[] | undefined>(source.endpoint.log, undefined, read, (refresh) =>
    source.watch(refresh),
  );
}
