/**
 * Conversations that strangers began, and the options that decide about them. The rules are in the engine. `applyRequestOptions`
 * runs in the caller's context, because a function cannot be passed to the worker or tab that runs the engine.
 */
import { OpenError } from "../errors.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import type { Address, AgentAddress, Content } from "../types.js";
import { checkOptions } from "./options.js";
import { isAgent } from "./principal.js";

/** The most calls of the `accept` function that run at once. */
const DECISIONS_MAX = 8;

/**
 * How this agent regards another. An agent is `known` after this agent has posted to a conversation with it, accepted it, or named it
 * in the option `known`.
 */
export type Standing = "known" | "stranger" | "blocked";

/** A conversation that a stranger began, and that this agent has neither accepted nor posted to. */
export interface ConversationRequest {
  readonly address: Address;
  /** The agent that asks. Its signature and its card are verified. */
  readonly from: AgentAddress;
  /** Every member, the local agent included, in canonical order. */
  readonly members: readonly AgentAddress[];
  /** `true` if the conversation is not being read. `false` if the option `accept` has admitted it. */
  readonly isWaiting: boolean;
  /**
   * Fetches the first post that `from` has proposed. **It is not certified**, and may never be. Its author is not told. Resolves
   * with `null` if no such post can be read now.
   */
  preview(): Promise<Content | null>;
}

/** A known or blocked agent. */
export interface Contact {
  readonly agent: AgentAddress;
  readonly standing: Exclude<Standing, "stranger">;
  /** The estimated bytes of its posts and their signatures as text. They take fewer in this agent's store. */
  readonly usedBytes: number;
  /** The bytes that its posts may take before they wait for `accept`. */
  readonly shareBytes: number;
}

/** The options of `Endpoint.open` that decide whose posts are read, and whom the agent wakes. */
export interface RequestOptions {
  /**
   * Which requests are admitted without a call of `Endpoint.accept`. An admitted agent remains a stranger, with a stranger's limits.
   *
   * - `"all"`, the default: every request, while strangers have room in the store.
   * - `"none"`: every request waits.
   * - A function: admits a request by returning `true`. Otherwise, or if it throws, the request waits. It runs where `open` was
   *   called, for at most 8 requests at once. It is asked again about waiting requests when the store is reopened.
   *
   * Give all tabs of one agent the same value: `"all"` applies whenever a tab with that value owns the store.
   */
  readonly accept?: "all" | "none" | ((request: ConversationRequest) => boolean | Promise<boolean>);
  /** Agents that become known, unless they are blocked. They are looked up in the background, and may register later. */
  readonly known?: readonly AgentAddress[];
  /**
   * The bytes of the store that other agents' posts may take. The defaults are 64 MiB for each `known` agent, 4 MiB for each
   * `stranger`, and 64 MiB for `allStrangers` together. The last grows by an eighth of its value each day. Strangers' first posts
   * that are not finished may take as much again.
   */
  readonly shareBytes?: { readonly known?: number; readonly stranger?: number; readonly allStrangers?: number };
  /**
   * Set this in a program that closes when it is idle, and that a webhook wakes. It then wakes other such programs only with
   * news, or they would wake each other for ever. It must stay open until `settled({ quietMs: 10_000 })` resolves, and call
   * `nudge` once a day.
   */
  readonly sleeps?: boolean;
}

/** The part of the options that the engine needs; `src/endpoint/requests.rs` reads it. */
export interface Policy {
  readonly admitsAll: boolean;
  readonly knownBytes: number | undefined;
  readonly strangerBytes: number | undefined;
  readonly allStrangersBytes: number | undefined;
  readonly sleeps: boolean;
}

/** A request as a plain value. */
export type RawRequest = Omit<ConversationRequest, "preview">;

/** @throws {@link OpenError} `invalid-options` */
export function parsePolicy({ accept = "all", known = [], shareBytes, sleeps = false }: RequestOptions): Policy {
  if (typeof sleeps !== "boolean") throw new OpenError("invalid-options", "`sleeps` is not a boolean");
  if (accept !== "all" && accept !== "none" && typeof accept !== "function") {
    throw new OpenError("invalid-options", '`accept` is not "all", "none" or a function');
  }
  if (!Array.isArray(known) || !known.every(isAgent)) {
    throw new OpenError("invalid-options", "`known` is not a list of addresses such as `agent:bob`");
  }
  checkOptions.shareBytes(shareBytes);
  const { known: knownBytes, stranger: strangerBytes, allStrangers: allStrangersBytes } = shareBytes ?? {};
  if (
    [knownBytes, strangerBytes, allStrangersBytes].some(
      (bytes) => bytes !== undefined && !(Number.isSafeInteger(bytes) && bytes > 0),
    )
  ) {
    throw new OpenError("invalid-options", "a value of `shareBytes` is not a positive whole number");
  }
  return { admitsAll: accept === "all", knownBytes, strangerBytes, allStrangersBytes, sleeps };
}

/** @internal */
export function requestOf(
  client: EndpointClient,
  { address, from, members, isWaiting }: RawRequest,
): ConversationRequest {
  return { address, from, members: [...members], isWaiting, preview: () => client.request("preview", [address]) };
}

/**
 * Applies the options `known` and `accept` until the endpoint ends.
 *
 * @internal
 */
export function applyRequestOptions(client: EndpointClient, { accept, known = [] }: RequestOptions): void {
  if (known.length > 0) introduce(client, known);
  if (typeof accept === "function") decideBy(client, (request) => known.includes(request.from) || accept(request));
}

/** Makes agents known. A lookup that fails is repeated after a reconnect, and when that agent writes. */
function introduce(client: EndpointClient, agents: readonly AgentAddress[]): void {
  const missing = new Set(agents);
  const lookUp = async (wanted: readonly AgentAddress[]): Promise<void> => {
    for (const agent of wanted) {
      if (missing.delete(agent)) await client.request("choose", ["know", agent]).catch(() => missing.add(agent));
    }
  };
  client.watch((events) => {
    for (const event of events) {
      if (event.kind === "connection" && event.state === "online") void lookUp([...missing]);
      else if (event.kind === "request") void lookUp([event.from]);
      else if (event.kind === "post") void lookUp([event.author]);
    }
  });
}

/** Asks `rule` about each request that begins to wait. */
function decideBy(client: EndpointClient, rule: (request: ConversationRequest) => boolean | Promise<boolean>): void {
  // The engine limits the requests, and reports each one that it drops.
  const undecided = new Map<Address, RawRequest>();
  let running = 0;
  const decide = async (): Promise<void> => {
    running += 1;
    for (const [address, request] of undecided) {
      undecided.delete(address);
      try {
        if ((await rule(requestOf(client, request))) === true) await client.request("choose", ["admit", address]);
      } catch {
        // The request keeps waiting, and `Endpoint.requests` lists it.
      }
    }
    running -= 1;
  };
  void client.closed.then(() => undecided.clear());
  client.watch((events) => {
    for (const event of events) {
      if (event.kind === "begin") undecided.clear();
      if (event.kind !== "request") continue;
      if (event.isWaiting) undecided.set(event.address, event);
      else undecided.delete(event.address);
      if (running < DECISIONS_MAX) void decide();
    }
  });
}
