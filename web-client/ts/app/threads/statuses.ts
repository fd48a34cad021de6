/** Finds out how far each signed message has come. For an own one, that is in the posts that carry it to the members' devices. */
import type { Endpoint } from "../../endpoint/index.js";
import type { PostEvent } from "../../rules/events.js";
import { messageKey, payloadIn } from "../../rules/messages/message.js";
import type { StoredMessage, StoredThread } from "../../rules/messages/stored.js";
import type { ConversationInfo, Overview } from "../../rules/threads/overview.js";
import { readingOf, type ShownMessage } from "../../rules/threads/rows.js";
import type { Party } from "../../rules/threads/types.js";

/** The post of an own message in one conversation. */
type Carrier = Pick<ShownMessage, "conversation" | "postId" | "progress"> & { readonly isCertified: boolean };

/** A post that was looked for when its conversation had this many certified posts. */
interface Sought {
  readonly posts: number;
  /** Its id, if it was certified. */
  readonly postId: string | undefined;
}

export class Statuses {
  readonly #endpoint: Endpoint;
  /** By conversation. It is forgotten with its message. */
  readonly #sought = new WeakMap<StoredMessage, Map<string, Sought>>();
  /** The own uncertified posts of a conversation, by their messages' salts. */
  readonly #pending = new WeakMap<ConversationInfo, Map<string | undefined, PostEvent>>();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** `lacking` has the members of which no device has certified an own message. */
  async of(
    message: StoredMessage,
    { name, read }: StoredThread,
    overview: Overview,
  ): Promise<[ShownMessage, lacking: Party[]]> {
    const { origin, agent, content, index, hash } = message;
    const isMine = payloadIn(content).by === overview.own;
    const none = { conversation: undefined, postId: undefined, progress: undefined };
    const isUnread = !isMine && index > read.index;
    const shown = { message, ...none, status: "sent", error: undefined, isUnread } as const;
    if (origin.kind === "passed-on") return [shown, []];
    if (origin.kind === "post") {
      const progress = overview.conversationsOf(agent)[0]?.pending.find((post) => post.hash === origin.hash);
      const status = origin.isCertified && !isMine ? "certified" : "sent";
      return [{ ...shown, conversation: agent, postId: origin.postId, progress, status }, []];
    }
    const others = name.members.filter((member) => member !== overview.own);
    const carriers: (Carrier | undefined)[] = [];
    for (const member of others) carriers.push(await this.#furthest(message, overview.conversationsOf(member)));
    const lacking = others.filter((_, at) => !carriers[at]?.isCertified);
    const left = carriers.find((one) => one !== undefined && one.progress?.stage !== "recorded");
    const error = overview.refusalOf(messageKey(hash))?.refusal?.message;
    const status = error !== undefined ? "failed" : lacking.length === 0 ? "certified" : left ? "sent" : "waiting";
    const { conversation, postId, progress } = left ?? carriers.find(Boolean) ?? none;
    return [{ ...shown, conversation, postId, progress, status, error }, lacking];
  }

  async #furthest(message: StoredMessage, conversations: readonly ConversationInfo[]): Promise<Carrier | undefined> {
    let best: Carrier | undefined;
    // The device with the most posts is the likeliest to have certified it.
    for (const conversation of [...conversations].sort((one, other) => other.posts - one.posts)) {
      const carrier = await this.#carrierIn(conversation, message);
      if (carrier?.isCertified) return carrier;
      if (best === undefined || best.progress?.stage === "recorded") best = carrier ?? best;
    }
    return best;
  }

  async #carrierIn(info: ConversationInfo, message: StoredMessage): Promise<Carrier | undefined> {
    const { address: conversation, posts } = info;
    const progress = this.#pendingIn(info).get(payloadIn(message.content).salt);
    if (progress !== undefined) return { conversation, postId: progress.postId, progress, isCertified: false };
    const all = this.#sought.get(message) ?? new Map<string, Sought>();
    let sought = all.get(conversation);
    if (sought?.postId === undefined && sought?.posts !== posts) {
      const post = await this.#endpoint.findSent(conversation, messageKey(message.hash));
      // An uncertified one was recorded after the snapshot, and may not have left. The next snapshot has its stage.
      sought = { posts, postId: post?.isCertified ? post.postId : undefined };
      this.#sought.set(message, all.set(conversation, sought));
    }
    const postId = sought?.postId;
    return postId === undefined ? undefined : { conversation, postId, progress: undefined, isCertified: true };
  }

  #pendingIn(conversation: ConversationInfo): Map<string | undefined, PostEvent> {
    const own = () => conversation.pending.filter(({ author }) => author === this.#endpoint.address);
    const pending =
      this.#pending.get(conversation) ??
      new Map(own().map((post) => [readingOf(post.content).message?.payload.salt, post]));
    this.#pending.set(conversation, pending);
    return pending;
  }
}
