/**
 * The live list of conversations. Start at `List.#read`.
 *
 * Strangers can start any number of conversations, and each may cost a read and a Registry lookup. Neither their number
 * nor that work must crowd out the people whom the user knows, so the list has two *sections*, each with its own limit.
 * The strangers' section is a separate live value: it is read after the known section, and the list's snapshots never
 * wait for it.
 */
import { bindMembers } from "../rules/util/proxy.js";
import type { Lines } from "./lines.js";
import { type Live, LiveValue } from "./live.js";
import { joinSections, sectionsOf } from "./rules/list.js";
import { LOADING_LIST } from "./rules/loading.js";
import type { BlockedConversation, ConversationsSnapshot, ConversationSummary } from "./rules/types.js";
import type { Services } from "./services.js";

/** The number of conversations in a long section's first snapshot, which is published while the rest are loading. */
const FIRST_LINES = 25;

/** The dependencies shared by all of an endpoint's conversation lists. */
interface Shared extends Pick<Services, "endpoint" | "changes" | "sources"> {
  readonly lines: Lines;
  readonly readBlocked: () => Promise<readonly BlockedConversation[]>;
}

const snapshotOf = (lines: readonly ConversationSummary[]): ConversationsSnapshot => ({
  ...LOADING_LIST,
  isLoading: false,
  conversations: [...lines],
});

function showFirst(live: LiveValue<ConversationsSnapshot>, lines: readonly ConversationSummary[]): void {
  if (lines.length === FIRST_LINES && live.get().isLoading) live.set(snapshotOf(lines));
}

export class List implements Live<ConversationsSnapshot> {
  readonly #shared: Shared;
  readonly #limit: number;
  readonly #whole: LiveValue<ConversationsSnapshot>;
  readonly #strangers: LiveValue<ConversationsSnapshot>;

  /**
   * Creates a list that starts from `last`, the previous list's snapshot, so that the page does not flicker when it
   * raises the limit.
   */
  constructor(shared: Shared, limit: number, last = LOADING_LIST) {
    bindMembers(this);
    const { endpoint, changes } = shared;
    const { known, strangers } = sectionsOf(last.conversations, limit);
    this.#shared = shared;
    this.#limit = limit;
    this.#strangers = new LiveValue(endpoint, {
      initial: { ...last, conversations: strangers },
      empty: LOADING_LIST,
      read: () => this.#readStrangers(),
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
    await this.#shared.sources.current().refresh();
    await this.#whole.load();
    // Reload the whole list so that it picks up the strangers' section, or that section's error.
    await this.#strangers.load().finally(() => this.#whole.load());
    return this.get();
  }

  async #read(): Promise<ConversationsSnapshot> {
    const { lines, sources, readBlocked } = this.#shared;
    // Read the strangers first, so that a conversation accepted in between is found twice rather than missed.
    const strangers = this.#strangers.get();
    const known = await lines.read("known", this.#limit, (first) => showFirst(this.#whole, first));
    return {
      isLoading: known.length === 0 && strangers.isLoading && this.get().isLoading,
      error: strangers.error,
      conversations: joinSections(known, strangers.conversations),
      invitations: (await sources.current().listing()).invitations.size,
      blocked: await readBlocked(),
    };
  }

  async #readStrangers(): Promise<ConversationsSnapshot> {
    await this.#whole.idle();
    const { lines } = this.#shared;
    return snapshotOf(await lines.read("strangers", this.#limit, (first) => showFirst(this.#strangers, first)));
  }
}
