/** The observable list behind `threads`: a summary of each chat thread with its last message and unread count, the newest first. */
import { newestFirst } from "../../rules/threads/order.js";
import type { ThreadAddress, ThreadSummary } from "../../rules/threads/types.js";
import { Reader } from "../messages/reader.js";
import { ThreadStore } from "../messages/thread_store.js";
import { Contents } from "./contents.js";
import { LiveValue } from "./live.js";
import type { Source } from "./source.js";

/** How many messages, and posts of each conversation, are read to find the last row. Some posts have none. */
const LAST_POSTS = 4;
/** How many threads the first snapshot of a long list has. */
const FIRST_PAGE = 25;

type Snapshot = readonly ThreadSummary[] | undefined;

export function threadList(source: Source, limit: number, initial: Snapshot): LiveValue<Snapshot> {
  const { endpoint } = source;
  let contents = new Map<ThreadAddress, Contents>();

  const read = async (): Promise<Snapshot> => {
    const snapshot = await source.snapshot();
    const { overview } = snapshot;
    const [stored, cursorOf] = await Promise.all([endpoint.part(ThreadStore).all(), endpoint.part(Reader).cursors()]);
    const summaries: ThreadSummary[] = [];
    const kept = new Map<ThreadAddress, Contents>();
    for (const { address, stored: record } of newestFirst(overview, stored, cursorOf).slice(0, limit)) {
      if (summaries.length === FIRST_PAGE && list.get() === undefined) list.set([...summaries]);
      const one = contents.get(address) ?? new Contents(source, address, LAST_POSTS);
      kept.set(address, one);
      // One damaged history must not hide the other threads. Its own thread reports the error.
      const reading = await one
        .read(snapshot, record, cursorOf, "newest")
        .catch(endpoint.log.onFailure("reading a thread"));
      summaries.push({
        address,
        members: overview.membersOf(address),
        subject: one.name?.subject ?? null,
        last: reading?.rows.findLast(({ kind }) => kind === "post"),
        unread: reading?.unread ?? 0,
        isInvitation: overview.invitationOf(address, record) !== undefined,
      });
    }
    contents = kept;
    return summaries;
  };

  const list: LiveValue<Snapshot> = new LiveValue(
    endpoint.log,
    initial,
    read,
    (onChange) => source.watch({ onChange }),
    () => source.untilRead(),
  );
  return list;
}
