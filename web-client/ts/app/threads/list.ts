/** Reads the list of an endpoint's threads. */
import type { Address } from "../../rules/types.js";
import { type Live, LiveValue } from "./live.js";
import type { Channel } from "../../rules/threads/overview.js";
import type { Moment, Source } from "./source.js";
import { Tail } from "./tail.js";
import type { ThreadAddress, ThreadSummary } from "../../rules/threads/types.js";

/** How many posts of each conversation are read to find the last message. Some posts have no row. */
const LAST_POSTS = 4;

/** A thread whose last message has no time comes first while it needs attention, and last after that. */
const timeOf = ({ last, unread, isInvitation }: ThreadSummary): number =>
  last?.at ?? (unread > 0 || isInvitation ? Number.MAX_SAFE_INTEGER : 0);

export function threadList(source: Source): Live<readonly ThreadSummary[] | undefined> {
  const tails = new Map<Address, Tail>();

  const entriesOf = ({ address, posts }: Channel) => {
    const tail = tails.get(address) ?? new Tail(source.endpoint, address);
    tails.set(address, tail);
    // One damaged history must not hide the other threads. Its own thread reports the error.
    return tail.read(posts - LAST_POSTS, posts).catch(() => []);
  };

  const summarize = async (address: ThreadAddress, moment: Moment): Promise<ThreadSummary[]> => {
    const { overview } = moment;
    if (overview.isBlocked(address)) return [];
    const channels = overview.channelsOf(address);
    const { rows, unread } = await source.read(address, moment, entriesOf);
    const last = rows.findLast(({ kind }) => kind === "post");
    // Conversations that only carry copies, and copies that do not count, make no thread.
    if (last === undefined && channels.every(({ isOwnDevice }) => isOwnDevice)) return [];
    const isInvitation = channels.some(({ invitation }) => invitation !== undefined);
    return [{ address, members: overview.membersOf(address), last, unread, isInvitation }];
  };

  const read = async (): Promise<ThreadSummary[]> => {
    const moment = await source.moment();
    const summaries: ThreadSummary[] = [];
    for (const address of new Set([...moment.overview.threads(), ...(await source.copiedThreads(moment))]))
      summaries.push(...(await summarize(address, moment)));
    return summaries.sort((one, other) => timeOf(other) - timeOf(one) || (one.address < other.address ? -1 : 1));
  };

  return new LiveValue<readonly ThreadSummary[] | undefined>(undefined, read, (refresh) => source.watch(refresh));
}
