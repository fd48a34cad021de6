/**
 * Strangers choose how many conversations they begin, and each may cost a read and a wait for the Registry. Neither their number nor that
 * work may keep a person from the people that she knows. So the list has two *sections*, each with its own limit. The strangers' section is
 * a live value of its own: it is read after the known one, and no snapshot of the list waits for it. Start at `List.#read`.
 */
import { bindMembers } from "../rules/util/proxy.js";
import type { Lines } from "./lines.js";
import { type Live, LiveValue } from "./live.js";
import { joinSections, sectionsOf } from "./rules/list.js";
import { LOADING_LIST } from "./rules/loading.js";
import type { BlockedConversation, ConversationsSnapshot, ConversationSummary } from "./rules/types.js";
import type { Services } from "./services.js";

/** How many lines the first snapshot of a long section has. */
const FIRST_LINES = 25;

/** What the lists of one endpoint share. */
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

  /** It begins with the snapshot of the `last` list, so a page that asks for more lines does not flash. */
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
    // The list takes over the section's lines, or its error.
    await this.#strangers.load().finally(() => this.#whole.load());
    return this.get();
  }

  async #read(): Promise<ConversationsSnapshot> {
    const { lines, sources, readBlocked } = this.#shared;
    // In this order, a line that is accepted meanwhile is found twice, and not lost.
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
