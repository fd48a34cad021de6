/**
 * Checks who is behind each post, which every reader must do because a retired device can still sign posts. The
 * `AuthorChecker` finds a post's user, and whether its device is retired, suspended or not yet accepted. If it is none
 * of these, the post *counts*. An agent that is not a device can only be suspended. The pure function `checkAuthor`
 * makes the decision from these facts.
 *
 * A stored high-water mark per author and conversation keeps posts valid if they were checked before their device was
 * retired.
 */
import type { OwnedStore } from "../store/owned_store.js";
import type { Values } from "../store/key_value_store.js";
import { addressHash } from "../rules/address_hash.js";
import type { Address, AgentAddress, UserAddress } from "../rules/types.js";
import { LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
import type { AgentSuspensions } from "./agent_suspensions.js";
import { type DeviceDirectory, ErasedUserError, isLookupFailure } from "./device_directory.js";
import {
  type AuthorInfo,
  checkAuthorDevice,
  type DeviceCheck,
  isProvisional,
  checkAuthor,
  type AuthoredPost,
  type AuthorCheck,
} from "./rules/author_check.js";
import type { ValueCache } from "./key_value_cache.js";
import { isRegistryUnreachable } from "./registry_lookups.js";

export class AuthorChecker {
  readonly #store: OwnedStore;
  readonly #directory: DeviceDirectory;
  readonly #cache: ValueCache;
  readonly #suspensions: AgentSuspensions;

  constructor(store: OwnedStore, directory: DeviceDirectory, suspensions: AgentSuspensions, cache: ValueCache) {
    this.#store = store;
    this.#directory = directory;
    this.#cache = cache;
    this.#suspensions = suspensions;
  }

  /**
   * Returns who a post is from, and whether its device is retired, suspended or not yet accepted. See `checkAuthor`.
   */
  async check(conversation: Address, post: AuthoredPost, maxAgeMs: number): Promise<AuthorCheck> {
    return checkAuthor(post, await this.#resolveAuthor(conversation, post, maxAgeMs));
  }

  /**
   * Like `check`, but also reports whether the result is provisional because the Registry did not respond. For callers
   * that cache the result.
   */
  async checkDevice(
    conversation: Address,
    post: AuthoredPost,
  ): Promise<{ device: DeviceCheck; isProvisional: boolean }> {
    const author = await this.#resolveAuthor(conversation, post, LIST_AGE_MS_MAX);
    return { device: checkAuthorDevice(author), isProvisional: isProvisional(author) };
  }

  /**
   * Gathers what is known about a post's author, and raises the high-water mark of that author's valid posts if this
   * one passes. The mark is a position in the history rather than a time, because a thief could backdate a post.
   */
  async #resolveAuthor(
    conversation: Address,
    { author: agent, position }: AuthoredPost,
    maxAgeMs: number,
  ): Promise<AuthorInfo> {
    const store = this.#store;
    if (agent === store.address) return { kind: "cleared", user: store.user };
    const directory = this.#directory;
    const mark = position === undefined ? undefined : { key: await highWaterMarkKey(conversation, agent), position };
    try {
      const user = await directory.userOf(agent);
      if (mark && mark.position <= ((await this.#cache.get<number>(mark.key)) ?? -1)) return { kind: "cleared", user };
      const author = await this.#lookUp(agent, user, maxAgeMs);
      if (mark && !isProvisional(author) && checkAuthorDevice(author) === "ok")
        await this.#cache.storeMax(mark.key, mark.position).catch(store.log.failureHandler("recording a checked post"));
      return author;
    } catch (thrown) {
      if (!isLookupFailure(thrown)) throw thrown;
      // After a restore, the Registry may no longer know a device that it previously listed as retired.
      const device = await directory.findRetired(agent);
      if (device !== undefined) return { kind: "device", user: device.user, device };
      if (thrown instanceof ErasedUserError) return { kind: "erased" };
      if (maxAgeMs === 0) throw thrown;
      const { requiresAcceptance } = directory;
      return { kind: "unknown", requiresAcceptance, isUnreachable: isRegistryUnreachable(thrown) };
    }
  }

  /** Returns the current state of an agent, which is a device of `user` unless that is `undefined`. */
  async #lookUp(agent: AgentAddress, user: UserAddress | undefined, maxAgeMs: number): Promise<AuthorInfo> {
    if (user === undefined) return { kind: "program", ...(await this.#suspensions.check(agent, maxAgeMs)) };
    const { devices, isFresh, isUnreachable } = await this.#directory.devices(user, maxAgeMs, agent);
    const device = devices.find((listed) => listed.agent === agent);
    return { kind: "device", user, device, isStale: !isFresh, isUnreachable };
  }
}

const highWaterMarkPrefix = (author: AgentAddress): string => `users/counted/${author}/`;

/** Deletes the high-water marks that record which of an author's posts have passed the device check. */
export async function deleteHighWaterMarks(values: Values, author: AgentAddress): Promise<void> {
  for (const [key] of await values.list(highWaterMarkPrefix(author))) await values.delete(key);
}

/**
 * Returns the `Endpoint.values` key of an author's high-water mark in a conversation: the position of their last post
 * that passed the device check.
 */
export async function highWaterMarkKey(conversation: Address, author: AgentAddress): Promise<string> {
  return highWaterMarkPrefix(author) + (await addressHash(conversation));
}
