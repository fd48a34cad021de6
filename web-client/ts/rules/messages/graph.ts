/**
 * A summary of the hash graph of a thread's messages, from which a new message takes its `parents` and `had`. Does no I/O.
 *
 * The invariant: the `parents` of a message that is not `mixed` lead to all the `had` messages that its author counts. So if exactly
 * that many stand above it in a file without gaps, they are the same ones.
 */
import { HASHES_MAX, type MessagePayload } from "../content/message.js";

export interface Graph {
  /** The messages that no other one names, oldest first. */
  readonly heads: readonly string[];
  readonly count: number;
  /** How many messages are named and absent. */
  readonly missing: number;
  /** There were more than 32 heads once, so `heads` no longer lead to all messages. */
  readonly hasLostHeads: boolean;
  /** The last message of this device. */
  readonly lastOwn?: Pick<Node, "hash" | "had" | "mixed"> | undefined;
}

export type Ancestry = Pick<MessagePayload, "parents" | "had" | "mixed">;

export type Node = Ancestry & { readonly hash: string };

/** How a new message fits to the stored ones. */
export interface Links {
  /** Whether a stored message names it. */
  readonly isNamed: boolean;
  /** Its parents that are neither stored nor named by another message. */
  readonly unknown: readonly string[];
}

export const EMPTY_GRAPH: Graph = { heads: [], count: 0, missing: 0, hasLostHeads: false };

export function withNode(graph: Graph, { hash, parents, had, mixed }: Node, links: Links, isOwn: boolean): Graph {
  const heads = [...graph.heads.filter((head) => !parents.includes(head)), ...(links.isNamed ? [] : [hash])];
  return {
    ...withHeads(graph, heads),
    count: graph.count + 1,
    missing: graph.missing + links.unknown.length - (links.isNamed ? 1 : 0),
    lastOwn: isOwn ? { hash, had, mixed } : graph.lastOwn,
  };
}

/** A parent that another message names too becomes a head all the same. That is redundant, and keeps the invariant. */
export function withoutHead(graph: Graph, hash: string, parents: readonly string[]): Graph {
  const heads = [...new Set([...parents, ...graph.heads.filter((head) => head !== hash)])];
  return { ...withHeads(graph, heads), count: graph.count - 1, lastOwn: undefined };
}

const withHeads = (graph: Graph, heads: readonly string[]): Graph => ({
  ...graph,
  heads: heads.slice(-HASHES_MAX),
  hasLostHeads: graph.hasLostHeads || heads.length > HASHES_MAX,
});

/**
 * The ancestry of a new message whose author has seen all stored messages but `unseen`.
 *
 * @param named The stored messages that those in `unseen` name.
 */
export function ancestryOf(graph: Graph, unseen: readonly string[], named: readonly string[]): Ancestry {
  const parents = [...new Set([...named, ...graph.heads])].filter((hash) => !unseen.includes(hash));
  return {
    parents: parents.slice(-HASHES_MAX).sort(),
    had: graph.count - unseen.length,
    mixed: graph.hasLostHeads || parents.length > HASHES_MAX,
  };
}

/** The ancestry of a new message whose author claims to have seen nothing since her last one. */
export const ancestryAfterOwn = ({ lastOwn }: Graph): Ancestry =>
  lastOwn ? { parents: [lastOwn.hash], had: lastOwn.had + 1, mixed: lastOwn.mixed } : NO_ANCESTRY;

const NO_ANCESTRY: Ancestry = { parents: [], had: 0, mixed: false };
