/**
 * Keeps the latest event for each subject, so that a tab that starts watching late still receives the current state.
 * Finished subjects (a ready conversation, a certified post) are dropped, so memory use depends only on the work in
 * progress. Does no I/O.
 */
import type { EndpointEvent, EndpointState, PostEvent, PreviewEvent } from "../rules/events.js";

/**
 * A `PostEvent` without its content, which the live state never inspects. The tab that runs the engine keeps the
 * content as JSON text.
 */
type AnyPostEvent = Omit<PostEvent, "content">;

type NonPostEvent = Exclude<EndpointEvent, PostEvent | PreviewEvent>;

type PreviewWithPostType<P> = Omit<PreviewEvent, "posts"> & { readonly posts: readonly P[] };

/** An `EndpointEvent` whose posts have the type `P`. */
export type EventWithPostType<P> = NonPostEvent | P | PreviewWithPostType<P>;

const CONNECTING = { kind: "connection", state: "connecting", since: 0, detail: null, nextAttemptAt: null } as const;

/** Returns a key that identifies what the event is about. An event replaces the previous event with the same key. */
function subjectKey(event: EventWithPostType<AnyPostEvent>): string {
  if (event.kind === "limit") return `limit ${event.category}`;
  const { kind, address, author, postId } = event as Partial<PostEvent>;
  return [kind, address, author, postId, event.kind === "member-full" ? event.member : ""].join(" ");
}

/** The kinds of event that report a one-off occurrence rather than a state. */
const ONE_OFF_KINDS: readonly EndpointEvent["kind"][] = ["rejection", "value", "acknowledgment", "contacts", "missed"];

/** Returns whether the event's subject is finished, and so can be dropped from the state. */
function isSubjectFinished(event: EventWithPostType<AnyPostEvent>): boolean {
  return (
    ONE_OFF_KINDS.includes(event.kind) ||
    (event.kind === "conversation" && event.state === "ready") ||
    (event.kind === "limit" && event.retryAt === null) ||
    (event.kind === "push" && event.state === "off") ||
    (event.kind === "invitation" && !event.isWaiting) ||
    (event.kind === "quota" && event.usedUpBy === null) ||
    (event.kind === "member-full" && !event.isFull) ||
    (event.kind === "preview" && event.posts.length === 0) ||
    (event.kind === "post" && event.stage === "certified") ||
    ((event.kind === "recovery" || event.kind === "stall") && event.waitingFor === null)
  );
}

/**
 * If `event` reports an ongoing condition, such as a stall or a rate limit, returns the event that clears it. Otherwise
 * returns an empty array.
 */
function clearingEvents(event: EventWithPostType<AnyPostEvent>): EventWithPostType<never>[] {
  if (event.kind === "preview") return [{ ...event, posts: [] }];
  if (event.kind === "recovery" || event.kind === "stall") return [{ ...event, waitingFor: null }];
  if (event.kind === "limit") return [{ ...event, retryAt: null }];
  if (event.kind === "invitation") return [{ ...event, isWaiting: false }];
  if (event.kind === "quota") return [{ ...event, usedUpBy: null }];
  return event.kind === "member-full" ? [{ ...event, isFull: false }] : [];
}

/**
 * The first event that an endpoint sends to a new watcher. Any earlier events came from a tab that previously owned the
 * store.
 */
export const START_EVENT = { kind: "begin" } as const;

/**
 * Reports that a conversation has been forgotten, or evicted from the memory of an endpoint that loads conversations on
 * demand. Its state is reported again when it is next loaded.
 */
export interface ConversationUnloadedEvent {
  readonly kind: "unloaded";
  readonly address: string;
}

/** The event that tells a reader that it may have missed events. */
export const MISSED_EVENT = Object.freeze({ kind: "missed" } as const);

function filterByKind<K extends NonPostEvent["kind"]>(
  events: readonly EventWithPostType<AnyPostEvent>[],
  ...kinds: readonly K[]
) {
  return events.filter((event): event is Extract<NonPostEvent, { readonly kind: K }> =>
    (kinds as readonly string[]).includes(event.kind),
  );
}

export class LiveStateCache<P extends AnyPostEvent = PostEvent> {
  readonly #latest = new Map<string, EventWithPostType<P>>();

  /** Applies an event to the state, and returns the events to forward to readers. */
  apply(event: EventWithPostType<P> | typeof START_EVENT | ConversationUnloadedEvent): readonly EventWithPostType<P>[] {
    if (event.kind === "unloaded") {
      // Keep key change warnings, because they concern the agent rather than the conversation.
      for (const [name, kept] of this.#latest)
        if ("address" in kept && kept.address === event.address && kept.kind !== "key-change")
          this.#latest.delete(name);
      return [];
    }
    if (event.kind === "begin") {
      // The tab that owned the store has gone, so clear its state. The new owning tab reports its own.
      const ended = this.currentEvents().flatMap(clearingEvents);
      const role = filterByKind(this.currentEvents(), "role");
      this.#latest.clear();
      // Keep the role (whether this tab owns the store), because it describes this tab rather than the previous owner.
      for (const event of role) this.#latest.set(subjectKey(event), event);
      return [...ended, MISSED_EVENT];
    }
    // A retired device stays retired while its storage is full.
    if (event.kind === "connection" && event.reason === "storage-full" && this.state().connection.reason === "retired")
      return [];
    if (isSubjectFinished(event)) this.#latest.delete(subjectKey(event));
    else this.#latest.set(subjectKey(event), event);
    return [event];
  }

  /** Returns the latest event with the same subject as `event`, if any. */
  latestForSubject(event: EventWithPostType<P>): EventWithPostType<P> | undefined {
    return this.#latest.get(subjectKey(event));
  }

  /** Returns the latest event for an uncertified post, unless that event has a different hash than `post`. */
  latestForPost(post: AnyPostEvent): P | undefined {
    const latest = this.#latest.get(subjectKey(post));
    return latest?.kind === "post" && latest.hash === post.hash ? latest : undefined;
  }

  /** Returns the events that describe the current state, which a new reader receives first. */
  currentEvents(): readonly EventWithPostType<P>[] {
    return [...this.#latest.values()];
  }

  /** Returns the current state as a single object, with the events grouped by kind. */
  state(): Omit<EndpointState, "posts" | "previews"> & {
    readonly posts: readonly P[];
    readonly previews: readonly PreviewWithPostType<P>[];
  } {
    const current = this.currentEvents();
    // Filter out the posts once: hundreds may be pending, and a view reads the state several times per change.
    const others = current.filter(({ kind }) => kind !== "post");
    return {
      connection: filterByKind(others, "connection")[0] ?? CONNECTING,
      role: filterByKind(others, "role")[0]?.role ?? "waiting",
      storage: filterByKind(others, "storage")[0],
      push: filterByKind(others, "push")[0],
      keyChanges: filterByKind(others, "key-change"),
      limits: filterByKind(others, "limit"),
      conversations: filterByKind(others, "conversation"),
      recoveries: filterByKind(others, "recovery"),
      invitations: filterByKind(others, "invitation"),
      quotas: filterByKind(others, "quota", "member-full"),
      stalls: filterByKind(others, "stall"),
      posts: current.filter((event): event is P => event.kind === "post"),
      previews: others.filter((event): event is PreviewWithPostType<P> => event.kind === "preview"),
    };
  }
}
