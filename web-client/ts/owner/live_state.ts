/**
 * A tab that begins to watch has missed the earlier events, but needs the current state. So this keeps the latest event for each
 * subject. Finished subjects (a ready conversation, a certified post) are dropped, so memory use depends only on the work in progress.
 * It does no I/O.
 */
import type { EndpointEvent, EndpointState, PostEvent, PreviewEvent } from "../rules/events.js";

/** The state never looks at a post's content. The tab that runs the engine, the store's *owner*, keeps that as JSON text. */
type AnyPostEvent = Omit<PostEvent, "content">;

type OtherEvent = Exclude<EndpointEvent, PostEvent | PreviewEvent>;

type PreviewWith<P> = Omit<PreviewEvent, "posts"> & { readonly posts: readonly P[] };

/** An `EndpointEvent` whose posts have the type `P`. */
export type EventWith<P> = OtherEvent | P | PreviewWith<P>;

const CONNECTING = { kind: "connection", state: "connecting", since: 0, detail: null, nextAttemptAt: null } as const;

/** Returns the event's subject. An event replaces the previous event with the same subject. */
function subject(event: EventWith<AnyPostEvent>): string {
  if (event.kind === "limit") return `limit ${event.category}`;
  const { kind, address, author, postId } = event as Partial<PostEvent>;
  return [kind, address, author, postId, event.kind === "member-full" ? event.member : ""].join(" ");
}

/** These report that something has happened, and describe no state. */
const PASSING: readonly EndpointEvent["kind"][] = ["refusal", "value", "acknowledgment", "contacts", "missed"];

/** Whether the event's subject is finished and can be dropped. */
function isAtRest(event: EventWith<AnyPostEvent>): boolean {
  return (
    PASSING.includes(event.kind) ||
    (event.kind === "conversation" && event.state === "ready") ||
    (event.kind === "limit" && event.retryAt === null) ||
    (event.kind === "push" && event.state === "off") ||
    (event.kind === "invitation" && !event.isWaiting) ||
    (event.kind === "quota" && event.usedUpBy === null) ||
    (event.kind === "member-full" && !event.isFull) ||
    (event.kind === "preview" && event.posts.length === 0) ||
    (event.kind === "post" && event.stage === "certified") ||
    ((event.kind === "recovery" || event.kind === "stall") && event.waits === null)
  );
}

/** Returns the event that ends the wait which `event` reports, if it reports one. */
function endOf(event: EventWith<AnyPostEvent>): EventWith<never>[] {
  if (event.kind === "preview") return [{ ...event, posts: [] }];
  if (event.kind === "recovery" || event.kind === "stall") return [{ ...event, waits: null }];
  if (event.kind === "limit") return [{ ...event, retryAt: null }];
  if (event.kind === "invitation") return [{ ...event, isWaiting: false }];
  if (event.kind === "quota") return [{ ...event, usedUpBy: null }];
  return event.kind === "member-full" ? [{ ...event, isFull: false }] : [];
}

/** The first event that an endpoint sends to a new watcher. Any earlier events came from a previous owner. */
export const BEGIN = { kind: "begin" } as const;

/** A conversation has left the memory of an endpoint that loads them on demand, or is forgotten. A load reports its state again. */
export interface Unloaded {
  readonly kind: "unloaded";
  readonly address: string;
}

/** Tells a reader that it may have missed events. */
export const MISSED = Object.freeze({ kind: "missed" } as const);

function ofKind<K extends OtherEvent["kind"]>(events: readonly EventWith<AnyPostEvent>[], ...kinds: readonly K[]) {
  return events.filter((event): event is Extract<OtherEvent, { readonly kind: K }> =>
    (kinds as readonly string[]).includes(event.kind),
  );
}

export class LiveState<P extends AnyPostEvent = PostEvent> {
  readonly #latest = new Map<string, EventWith<P>>();

  /** Applies an event and returns the events to pass on to readers. */
  take(event: EventWith<P> | typeof BEGIN | Unloaded): readonly EventWith<P>[] {
    if (event.kind === "unloaded") {
      // A warning that an agent has shown a second key is about that agent, so it outlasts the conversation's other events.
      for (const [name, kept] of this.#latest)
        if ("address" in kept && kept.address === event.address && kept.kind !== "key-change")
          this.#latest.delete(name);
      return [];
    }
    if (event.kind === "begin") {
      // The previous owner has gone. The new owner reports its own state.
      const ended = this.current().flatMap(endOf);
      const role = ofKind(this.current(), "role");
      this.#latest.clear();
      // The role belongs to this tab, so keep it.
      for (const event of role) this.#latest.set(subject(event), event);
      return [...ended, MISSED];
    }
    if (isAtRest(event)) this.#latest.delete(subject(event));
    else this.#latest.set(subject(event), event);
    return [event];
  }

  /** The current event about the same subject as `event`. */
  latestLike(event: EventWith<P>): EventWith<P> | undefined {
    return this.#latest.get(subject(event));
  }

  /** Returns the events that a new reader gets first. */
  current(): readonly EventWith<P>[] {
    return [...this.#latest.values()];
  }

  /** Returns the current events as one object. */
  state(): Omit<EndpointState, "posts" | "previews"> & {
    readonly posts: readonly P[];
    readonly previews: readonly PreviewWith<P>[];
  } {
    const current = this.current();
    // Hundreds of posts may wait, and a view asks for the state several times at each change.
    const others = current.filter(({ kind }) => kind !== "post");
    return {
      connection: ofKind(others, "connection")[0] ?? CONNECTING,
      role: ofKind(others, "role")[0]?.role ?? "waiting",
      storage: ofKind(others, "storage")[0],
      push: ofKind(others, "push")[0],
      keyChanges: ofKind(others, "key-change"),
      limits: ofKind(others, "limit"),
      conversations: ofKind(others, "conversation"),
      recoveries: ofKind(others, "recovery"),
      invitations: ofKind(others, "invitation"),
      quotas: ofKind(others, "quota", "member-full"),
      stalls: ofKind(others, "stall"),
      posts: current.filter((event): event is P => event.kind === "post"),
      previews: others.filter((event): event is PreviewWith<P> => event.kind === "preview"),
    };
  }
}
