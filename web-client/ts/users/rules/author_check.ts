/**
 * Decides who a post is from, and whether its device may still speak for its user. A retired device, such as a stolen
 * one, still has its key. The deployment rejects calls that carry proof of coming from it, but a modified client can
 * omit that proof, so every reader of posts must enforce retirements and suspensions itself. Does no I/O. Start at
 * `checkAuthor`.
 */
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";

/**
 * The result of checking the device that wrote a post:
 *
 * - `ok`: the post can be acted on.
 * - `retired`: the device was retired before this store first checked the post. Whoever holds it no longer speaks for
 *   its user.
 * - `suspended`: like `retired`, but the device or its user is only suspended, and the result lasts until the
 *   suspension is lifted. This is also the result for a suspended agent that is not a device.
 * - `unaccepted`: the device is new, and is waiting for {@link app!acceptDevice acceptDevice}.
 */
export type DeviceCheck = "ok" | "retired" | "suspended" | "unaccepted";

/** Who a post is from, and whether the device that wrote it may speak for its user. */
export interface AuthorCheck {
  /**
   * The user that the author belongs to. Falls back to the author itself if it is not a device, or if the Registry has
   * never identified its user.
   */
  readonly from: AgentAddress | UserAddress;
  /** The result of checking the author's device. Act on the post only if this is `ok`. */
  readonly device: DeviceCheck;
  /**
   * Present if the Registry is unreachable and its last answer about the author has expired, so that `device` may be
   * out of date. Check again later before you act on the post or discard it.
   */
  readonly isUnconfirmed?: true;
}

/** A post whose author is to be checked: a message, a history entry or a `PostEvent`. */
export interface AuthoredPost {
  readonly author: AgentAddress;
  /**
   * The post's index in the conversation. If it is omitted, earlier checks are ignored and only the device's current
   * state matters.
   */
  readonly position?: number | undefined;
}

/** What a store knows about the author of a post. `isUnreachable` is set if a lookup was due but got no response. */
export type AuthorInfo = { readonly isUnreachable?: boolean } /** The author is an agent that is not a device. */ & (
  | { readonly kind: "program"; readonly isSuspended?: boolean }
  /**
   * The author's name looks like a device's, but the Registry did not respond. `requiresAcceptance` is whether the app
   * set `newDevices: "ask"`.
   */
  | { readonly kind: "unknown"; readonly requiresAcceptance: boolean }
  /** The author is a retired device whose user was erased before this store first looked it up. */
  | { readonly kind: "erased" }
  /** The author is the local agent, or a device that has already passed the check for this post or a later one. */
  | { readonly kind: "cleared"; readonly user: UserAddress | undefined }
  /**
   * The author is a device of `user`. `isStale` is set if the Registry did not respond, so that `device` comes from an
   * outdated list.
   */
  | {
      readonly kind: "device";
      readonly user: UserAddress;
      readonly device: Device | undefined;
      readonly isStale?: boolean;
    }
);

/**
 * Checks whether a device may currently speak for its user. Pass `undefined` for a device that is missing from its
 * user's list.
 */
export function checkDevice(device: Device | undefined): DeviceCheck {
  if (device?.state === "retired" || device?.state === "suspended") return device.state;
  return device?.isAccepted ? "ok" : "unaccepted";
}

/** Returns the result of the device check for a post, given what is known about its author. */
export function checkAuthorDevice(author: AuthorInfo): DeviceCheck {
  if (author.kind === "device") return checkDevice(author.device);
  if (author.kind === "erased") return "retired";
  if (author.kind === "program" && author.isSuspended) return "suspended";
  return author.kind === "unknown" && author.requiresAcceptance ? "unaccepted" : "ok";
}

/** Returns whether the Registry failed to respond about an author, in which case retrying may change the judgement. */
export const isProvisional = (author: AuthorInfo): boolean =>
  author.isUnreachable === true || author.kind === "unknown" || (author.kind === "device" && author.isStale === true);

export function checkAuthor(post: AuthoredPost, author: AuthorInfo): AuthorCheck {
  const from = ("user" in author ? author.user : undefined) ?? post.author;
  return { from, device: checkAuthorDevice(author), ...(author.isUnreachable && { isUnconfirmed: true }) };
}
