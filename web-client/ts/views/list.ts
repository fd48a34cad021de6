/**
 * The live list of conversations. Start at `createLiveList`.
 *
 * Strangers can start any number of conversations, and each may cost a read and a Registry lookup. Neither their number
 * nor that work must crowd out the people whom the user knows, so the list has two *sections*, each with its own limit.
 * The store owner serves them separately, and the list's snapshots never wait for the strangers' section.
 */
import { joinSections, type ListSection, splitIntoSections } from "../conversations/rules/list.js";
import type { ListQuery, ServedList, ServedSummary } from "../conversations/rules/served.js";
import type { ConversationsSnapshot, ConversationSummary } from "../conversations/rules/types.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { buildExcerpt } from "../rules/display/excerpt.js";
import { memoized } from "../rules/util/memoized.js";
import { type Live, LiveValue, withError } from "./live_value.js";
import { Replica } from "./replica.js";
import { LOADING_LIST } from "./rules/loading_placeholders.js";

const withExcerpt = /* @__PURE__ */ memoized(
  (summary: ServedSummary): ConversationSummary => ({
    ...summary,
    last: summary.last && { ...summary.last, ...buildExcerpt(summary.last.content) },
  }),
);

/**
 * Creates a list that starts from `last`, the previous list's snapshot, so that the page does not flicker when it
 * raises the limit.
 */
export function createLiveList(endpoint: Endpoint, limit: number, last = LOADING_LIST): Live<ConversationsSnapshot> {
  const replicaOf = (kind: ListSection) => new Replica<ListQuery, ServedList>(internalsOf(endpoint), { kind, limit });
  const known = replicaOf("known");
  const strangers = replicaOf("strangers");
  const follow = (onChange?: () => void): (() => void) => {
    const stops = [known.follow(onChange), strangers.follow(onChange)];
    return () => stops.forEach((stop) => stop());
  };

  /** Returns the next snapshot. A section keeps its previous entries until the store owner has sent its own. */
  const read = async (): Promise<ConversationsSnapshot> => {
    const before = live.get();
    const kept = splitIntoSections(before.conversations, limit);
    // The first batch of a restarted watch must not shorten a list that is already shown.
    const servedBy = (replica: typeof known, shown: readonly unknown[]): ServedList | undefined => {
      const list = replica.current();
      return list && replica.isPartial && list.conversations.length < shown.length ? undefined : list;
    };
    const served = servedBy(known, kept.known);
    if (served === undefined) return before;
    const { conversations, ...unlisted } = served;
    const join = (others: readonly ServedSummary[] | undefined): ConversationsSnapshot => ({
      ...before,
      ...unlisted,
      isLoading: before.isLoading && conversations.length === 0 && others === undefined,
      error: undefined,
      conversations: joinSections(conversations.map(withExcerpt), others?.map(withExcerpt) ?? kept.strangers),
    });
    try {
      return join(servedBy(strangers, kept.strangers)?.conversations);
    } catch (thrown) {
      return withError({ ...join(undefined), error: before.error }, thrown);
    }
  };
  const initial = splitIntoSections(last.conversations, limit);
  const live: LiveValue<ConversationsSnapshot> = new LiveValue(endpoint, {
    initial: { ...last, conversations: joinSections(initial.known, initial.strangers) },
    empty: LOADING_LIST,
    read,
    watch: follow,
  });

  return {
    get: () => live.get(),
    subscribe: (listener) => live.subscribe(listener),
    async load() {
      const stop = follow();
      try {
        await known.load();
        await strangers.load().finally(() => live.load());
        return live.get();
      } catch (thrown) {
        live.fail(thrown);
        throw thrown;
      } finally {
        stop();
      }
    },
  };
}
