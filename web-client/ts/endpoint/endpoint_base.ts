/**
 * `Endpoint` has too many methods for one file. This base class has those for the agent's identity, its histories and its contacts.
 * `endpoint.ts` adds opening and closing, posts, files, push and events.
 */
import { ConclaveError } from "../rules/errors.js";
import type {
  Address,
  AgentAddress,
  Contact,
  Conversation,
  Ed25519Jwk,
  Invitation,
  UserAddress,
} from "../rules/types.js";
import { latestKey, seenKey } from "../rules/view_keys.js";
import { exportConversation, type ExportedHistory, type ExportOptions } from "./history/ending.js";
import { History, type HistoryOptions, Snapshots } from "./history/history.js";
import { type PostProof, type ProofOptions, readProof } from "./history/proof.js";
import { EarlyClient, type EarlyStore } from "./opening/early_client.js";
import { invitationOf } from "./opening/invitations.js";
import { checkOptions } from "./options.js";
import type { AgentPage } from "../owner/directory.js";
import type { EndpointSettings } from "../owner/local_endpoint.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";
import { type Values, valuesOf } from "./values.js";

/** The members of {@link Endpoint} for the agent's identity, its histories and its contacts. */
export abstract class EndpointBase {
  /** The local agent's name. */
  readonly name: string;
  /** The local agent's address, for others to send to. */
  readonly address: AgentAddress;
  /** The user whose device this agent is; `undefined` if it was opened with a `name`. */
  readonly user: UserAddress | undefined;
  /** Small values that are stored with the agent, and that all its tabs share. */
  readonly values: Values;
  /**
   * The same values, but their quota refuses no write. It is for the writes that finish work which the quota has admitted.
   *
   * @internal
   */
  readonly exemptValues: Values;
  /** @internal */
  readonly early: EarlyStore | undefined;

  /** Sends calls to the engine, in whichever tab or worker it runs. */
  readonly #client: EndpointClient;
  readonly #snapshots = new Snapshots();

  /** @internal */
  protected constructor({ name, user }: EndpointSettings, client: EndpointClient) {
    this.name = name;
    this.address = `agent:${name}`;
    this.user = user;
    this.values = valuesOf(client);
    this.exemptValues = valuesOf(client, true);
    this.early = client instanceof EarlyClient ? client : undefined;
    this.#client = client;
  }

  /**
   * Reads a conversation's certified posts, oldest first, from this agent's own store. `await` returns one page, and
   * `for await` yields every post. Both read a snapshot that excludes later posts. Each post's row, hashes and
   * signatures are verified, as at start-up.
   *
   * A conversation that has not begun has an empty history.
   *
   * Nothing is read until you await or iterate. Reading throws {@link ConclaveError}; a `corrupt` error names the
   * invalid row.
   */
  history(address: Address, options: HistoryOptions = {}): History {
    checkOptions.history(options);
    return new History(this.#client, this.#snapshots, address, options);
  }

  /**
   * Releases a continuation's snapshot, which invalidates all its continuations. Calling this is optional: beyond
   * 64 snapshots, the least recently used is released automatically.
   */
  releaseHistory(continuation: string): void {
    this.#snapshots.release(continuation);
  }

  /**
   * Says when the backend got the posts with these hashes, in milliseconds since the epoch; 0 where this store does not know.
   *
   * @internal
   */
  arrivals(address: Address, hashes: string[]): Promise<number[]> {
    return this.#client.call("arrivals", [address, hashes]);
  }

  /**
   * Returns the proof of a certified post: its record core, the members' complete signatures and durability votes, and
   * a file that anybody with the Registry's key can verify.
   *
   * @throws {@link ConclaveError}
   */
  async proof(address: Address, postId: string, options: ProofOptions = {}): Promise<PostProof> {
    checkOptions.proof(options);
    return readProof(this.#client, address, postId, options);
  }

  /**
   * Exports a conversation's certified history as a file that `verify` can check anywhere. This agent signs where the
   * history ends, and the Registry dates the file's hash. With `confirm`, the other members sign the end too.
   *
   * It also works offline. The result's `missing` then lists what the file lacks.
   *
   * @example
   * ```ts
   * const link = document.createElement("a");
   * link.href = URL.createObjectURL(await endpoint.export("agent:bob", { confirm: true }));
   * link.download = "bob.jsonl";
   * link.click();
   * ```
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async export(address: Address, options: ExportOptions = {}): Promise<ExportedHistory> {
    checkOptions.export(options);
    return exportConversation(this.#client, this, address, options);
  }

  /**
   * Iterates over the names that the Registry lists, in no useful order.
   *
   * Iterating throws the {@link ConclaveError} `network-unavailable`, or the signal's reason.
   */
  async *agents(options: { readonly signal?: AbortSignal } = {}): AsyncIterableIterator<AgentAddress> {
    checkOptions.agents(options);
    for (let after: string | undefined = ""; after !== undefined; ) {
      const page: AgentPage = await this.#client.call("agents", [after], options.signal);
      yield* page.agents;
      after = page.next;
    }
  }

  /**
   * Whether the Registry knows an agent. Use it to check a name before a post is written. Nothing is sent to that agent.
   *
   * @throws {@link ConclaveError} if a send would fail at the same lookup, for example with `invalid-address` or
   * `network-unavailable`, and if the endpoint is closed. Or the signal's reason.
   */
  async isRegistered(agent: AgentAddress, options: { readonly signal?: AbortSignal } = {}): Promise<boolean> {
    checkOptions.isRegistered(options);
    options.signal?.throwIfAborted();
    if (typeof agent !== "string") throw new ConclaveError("invalid-address", "an address is a string");
    return this.#client.call("isRegistered", [agent], options.signal);
  }

  /**
   * Returns 60 digits, in groups of five, that both agents see if they have each other's real keys. Compare them in person or
   * on a call. Until then, you trust the Registry to have given you the right key. Nothing is sent to the other agent.
   *
   * @throws the errors of {@link Endpoint.isRegistered}, and the {@link ConclaveError} `unknown-agent`.
   */
  async safetyNumber(agent: AgentAddress, options: { readonly signal?: AbortSignal } = {}): Promise<string> {
    checkOptions.safetyNumber(options);
    if (typeof agent !== "string") throw new ConclaveError("invalid-address", "an address is a string");
    return this.#client.call("safetyNumber", [this.address, agent], options.signal);
  }

  /** Returns the key of the Registry that this agent trusts. Use it to verify the agent's exports. */
  async registryKey(): Promise<Ed25519Jwk> {
    return this.#client.call("registryKey", []);
  }

  /**
   * The conversations this agent is a member of, by address.
   *
   * @throws {@link ConclaveError}
   */
  async conversations(): Promise<readonly Conversation[]> {
    return this.#client.call("conversations", []);
  }

  /**
   * Lists the conversations that strangers began, and that this agent has neither accepted nor posted to.
   *
   * @example
   * ```ts
   * for (const invitation of await alice.invitations()) {
   *   if (confirm(`Talk to ${invitation.from}?`)) await alice.accept(invitation.address);
   *   else await alice.block(invitation.from);
   * }
   * ```
   *
   * @throws {@link ConclaveError}
   */
  async invitations(): Promise<readonly Invitation[]> {
    return (await this.#client.call("invitations", [])).map((invitation) => invitationOf(this.#client, invitation));
  }

  /**
   * Reads a conversation and makes all its members known. A member whose storage quota is used up gets another quota. An agent's
   * address needs no invitation, and accepting it lifts a block. Resolves when the choice is stored.
   *
   * @throws {@link ConclaveError} if a send would fail at the same lookup, for example with `unknown-agent`.
   */
  async accept(address: Address): Promise<void> {
    await this.#client.call("choose", ["accept", String(address)]);
  }

  /**
   * Stops reading an agent's invitations and direct posts, and joins no new group with it. The agent is not told. Groups that have
   * begun continue, and its posts there arrive with the `standing` `blocked`. Resolves when the choice is stored. A block of a device,
   * like its acceptance, holds for all devices of its user.
   *
   * @throws {@link ConclaveError}, like {@link Endpoint.accept}.
   */
  async block(agent: AgentAddress): Promise<void> {
    await this.#client.call("choose", ["block", String(agent)]);
  }

  /**
   * Makes a blocked agent known. The direct posts that it sent in the meantime arrive.
   *
   * @throws {@link ConclaveError}, like {@link Endpoint.accept}.
   */
  async unblock(agent: AgentAddress): Promise<void> {
    await this.#client.call("choose", ["unblock", String(agent)]);
  }

  /**
   * Deletes the direct conversation with an agent **for ever**: its history, its unsent posts and unacknowledged messages, the
   * agent's card, and a block or an acceptance of that agent. Resolves when all of it is deleted. It needs no network, and is safe to
   * repeat. After a crash, call it again. The agent is not told, and keeps its own copy.
   *
   * This agent can never again post to that one or read its posts, except in groups: `send`, `accept`, `block` and `unblock`
   * fail with `forgotten`. If there was no conversation, invitation or contact, only the card is deleted, and nothing is refused later.
   *
   * Groups, the conversations with the user's other devices, the app's {@link Endpoint.values} and downloaded files stay.
   *
   * @throws {@link ConclaveError} for an invalid address, or if the endpoint is closed.
   */
  forget(agent: AgentAddress): Promise<void> {
    return this.#forget(agent, { bars: false });
  }

  /** @internal Like `forget`, but also bars a conversation that has not begun. That needs the agent's card, and so may need the Registry. */
  forgetAndBar(agent: AgentAddress): Promise<void> {
    return this.#forget(agent, { bars: true });
  }

  async #forget(agent: AgentAddress, { bars }: { readonly bars: boolean }): Promise<void> {
    await this.#client.call("forget", [String(agent), bars]);
    for (const key of [seenKey(agent), latestKey(agent)]) await this.values.delete(key);
  }

  /**
   * Lists the known and the blocked agents.
   *
   * @throws {@link ConclaveError}
   */
  async contacts(): Promise<readonly Contact[]> {
    return this.#client.call("contacts", []);
  }
}
