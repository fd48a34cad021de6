/**
 * Conversations that strangers began, and the options that decide about them. The rules are in the engine. `applyRequestOptions`
 * runs in the caller's context, because a function cannot be passed to the worker or tab that runs the engine.
 */
import type { Policy, RequestOptions } from "../deployment/open_options.js";
import { optionCheck } from "../../rules/util/options.js";
import { ConclaveError } from "../../rules/errors.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import type { Address, AgentAddress, ConversationRequest } from "../../rules/types.js";
import { isAgent } from "../../rules/users/principal.js";

/** The most calls of the `accept` function that run at once. */
const DECISIONS_MAX = 8;

const checkShareBytes = optionCheck<NonNullable<RequestOptions["shareBytes"]>>(
  { known: true, stranger: true, allStrangers: true },
  (message) => new ConclaveError("invalid-options", `in \`shareBytes\`, ${message}`),
);

/** A request as a plain value. */
export type RawRequest = Omit<ConversationRequest, "preview">;

/** @throws {@link ConclaveError} `invalid-options` */
export function parsePolicy({ accept = "all", known = [], shareBytes, sleeps = false }: RequestOptions): Policy {
  if (typeof sleeps !== "boolean") throw new ConclaveError("invalid-options", "`sleeps` is not a boolean");
  if (accept !== "all" && accept !== "none" && typeof accept !== "function") {
    throw new ConclaveError("invalid-options", '`accept` is not "all", "none" or a function');
  }
  if (!Array.isArray(known) || !known.every(isAgent)) {
    throw new ConclaveError("invalid-options", "`known` is not a list of addresses such as `agent:bob`");
  }
  checkShareBytes(shareBytes);
  const { known: knownBytes, stranger: strangerBytes, allStrangers: allStrangersBytes } = shareBytes ?? {};
  if (
    [knownBytes, strangerBytes, allStrangersBytes].some(
      (bytes) => bytes !== undefined && !(Number.isSafeInteger(bytes) && bytes > 0),
    )
  ) {
    throw new ConclaveError("invalid-options", "a value of `shareBytes` is not a positive whole number");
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
