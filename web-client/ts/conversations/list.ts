/**
 * The live list of conversations. Start at `LiveConversationList.#read`.
 *
 * Strangers can start any number of conversations, and each may cost a read and a Registry lookup. Neither their number
 * nor that work must crowd out the people whom the user knows, so the list has two *sections*, each with its own limit.
 * The strangers' section is a separate live value: it is read after the known section, and the list's snapshots never
 * wait for it.
 */
import { groupsIn } from "../rules/group_states.js";
import type { Address } from "../rules/types.js";
import { bindMembers } from "../rules/util/proxy.js";
import type { SummaryCache } from "./summary_cache.js";
import { type Live, LiveValue } from "./live_value.js";
import { toConversationAddresses } from "./rules/address.js";
import { joinSections, splitIntoSections } from "./rules/list.js";
import { LOADING_LIST } from "./rules/loading_placeholders.js";
import { distinctParties, isViewerDevice } from "./rules/membership.js";
import type {
  BlockedConversation,
  ConversationsSnapshot,
  ConversationSummary,
  HiddenConversation,
} from "./rules/types.js";
import type { ViewServices } from "./view_services.js";

/** The number of conversations in a long section's first snapshot, which is published while the rest are loading. */
const FIRST_BATCH_SIZE = 25;

/** The dependencies shared by all of an endpoint's conversation lists. */
interface ListDependencies extends Pick<ViewServices, "endpoint" | "changes" | "sources" | "memberCache"> {
  readonly summaryCache: SummaryCache;
  readonly readBlocked: () => Promise<readonly BlockedConversation[]>;
}

const toSnapshot = (summaries: readonly ConversationSummary[]): ConversationsSnapshot => ({
  ...LOADING_LIST,
  isLoading: false,
  conversations: [...summaries],
});

function publishFirstBatch(live: LiveValue<ConversationsSnapshot>, summaries: readonly ConversationSummary[]): void {
  if (summaries.length === FIRST_BATCH_SIZE && live.get().isLoading) live.set(toSnapshot(summaries));
}

export class LiveConversationList implements Live<ConversationsSnapshot> {
  readonly #dependencies: ListDependencies;
  readonly #limit: number;
  readonly #whole: LiveValue<ConversationsSnapshot>;
  readonly #strangers: LiveValue<ConversationsSnapshot>;

  /**
   * Creates a list that starts from `last`, the previous list's snapshot, so that the page does not flicker when it
   * raises the limit.
   */
  constructor(dependencies: ListDependencies, limit: number, last = LOADING_LIST) {
    bindMembers(this);
    const { endpoint, changes } = dependencies;
    const { known, strangers } = splitIntoSections(last.conversations, limit);
    this.#dependencies = dependencies;
    this.#limit = limit;
    this.#strangers = new LiveValue(endpoint, {
      initial: { ...last, conversations: strangers },
      empty: LOADING_LIST,
      read: () => this.#readStrangersSection(),
      watch: (refresh) => changes.watch(refresh),
    });
    this.#whole = new LiveValue(endpoint, {
      initial: { ...last, conversations: joinSections(known, strangers) },
      empty: LOADING_LIST,
      read: () => this.#read(),
      watch: (refresh) => {
        const stopWatching = changes.watch(refresh);
        const unsubscribe = this.#strangers.subscribe(refresh);
        return () => {
          stopWatching();
          unsubscribe();
        };
      },
    });
  }

  get(): ConversationsSnapshot {
    return this.#whole.get();
  }

  subscribe(listener: (snapshot: ConversationsSnapshot) => void): () => void {
    return this.#whole.subscribe(listener);
  }

  async load(): Promise<ConversationsSnapshot> {
    await this.#dependencies.sources.current().refresh();
    await this.#whole.load();
    // Reload the whole list so that it picks up the strangers' section, or that section's error.
    await this.#strangers.load().finally(() => this.#whole.load());
    return this.get();
  }

  async #read(): Promise<ConversationsSnapshot> {
    const { summaryCache, sources, readBlocked } = this.#dependencies;
    // Read the strangers first, so that a conversation accepted in between is found twice rather than missed.
    const strangers = this.#strangers.get();
    const known = await summaryCache.read("known", this.#limit, (first) => publishFirstBatch(this.#whole, first));
    const { invitations, groups } = await sources.current().catalogSnapshot();
    const hidden = groupsIn(groups, "hidden");
    return {
      isLoading: known.length === 0 && strangers.isLoading && this.get().isLoading,
      error: strangers.error,
      conversations: joinSections(known, strangers.conversations),
      invitations: invitations.size - hidden.filter((address) => invitations.has(address)).length,
      blocked: await readBlocked(),
      hidden: await Promise.all(hidden.map((address) => this.#describeHidden(address))),
    };
  }

  async #describeHidden(address: Address): Promise<HiddenConversation> {
    const { endpoint, memberCache } = this.#dependencies;
    const others = (await memberCache.membersOf(address)).filter((member) => !isViewerDevice(member, endpoint));
    return { ...toConversationAddresses(address, endpoint.address), members: distinctParties(others) };
  }

  async #readStrangersSection(): Promise<ConversationsSnapshot> {
    await this.#whole.waitForReads();
    const { summaryCache } = this.#dependencies;
    return toSnapshot(
      await summaryCache.read("strangers", this.#limit, (first) => publishFirstBatch(this.#strangers, first)),
    );
  }
}
