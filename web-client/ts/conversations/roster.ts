/**
 * A conversation's members are fixed devices. Once too many are retired, it has *ended*, and a post would wait for ever. A post from a
 * user's other device would begin another conversation. So this class keeps the members' device lists fresh, and checks them before
 * anything is stored.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { looksLikeDevice } from "../rules/addresses.js";
import type { ConclaveError } from "../rules/errors.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { DAY_MS, HOUR_MS } from "../rules/util/time.js";
import { lengthOf } from "./page_cache.js";
import { agentsIn } from "./rules/address.js";
import { checkMembership, endingOf, type MemberFacts, omitsDevice } from "./rules/membership.js";
import type { Services } from "./services.js";

/** The age up to which an open view uses its last lookup. */
const AGE_MS_MAX = 60_000;

/** While a first post waits, its author learns of a move within this part of the wait so far. */
const FIRST_POST_PAUSE_RATIO = 0.25;

/** Whether the Registry has not named a device's user. */
const isUnknown = ({ agent, user, device }: MemberFacts): boolean =>
  looksLikeDevice(agent) && user === undefined && device !== "retired";

export class Roster {
  readonly #services: Services;
  readonly #written: Address;
  /** The latest lookup of the members; `undefined` before the first, and after `expire`. */
  #lookup: { readonly at: number; readonly connectedAt: number; readonly done: Promise<void> } | undefined;
  /** Where the backoff of `nextLookupInMs` has begun: when the view opened, or when a wait began or ended. */
  #backoff: { readonly since: number; readonly awaitsDevice: boolean } | undefined;

  /** `written` is the address as the app gave it. */
  constructor(services: Services, written: Address) {
    this.#services = services;
    this.#written = written;
  }

  /** The view is opened again, so the next `refresh` takes no stored answer. */
  expire(): void {
    this.#lookup = undefined;
    this.#backoff = undefined;
  }

  /**
   * Another member may retire her device or move to another, and no event says so. The pause between the lookups doubles from a minute to a day. When a post
   * waits for a device, it begins again, and ends at an hour. It is `Infinity` if no other member is a device in use.
   * It grows more slowly while there are no certified `posts`.
   */
  nextLookupInMs(members: readonly MemberFacts[], awaited: readonly AgentAddress[], posts: number): number {
    const { address, clock } = this.#services.endpoint;
    const devices = members.filter(({ agent, user, device }) => agent !== address && user && device !== "retired");
    if (devices.length === 0) return Infinity;
    const now = clock.monotonic();
    const awaitsDevice = devices.some(({ agent }) => awaited.includes(agent));
    if (this.#backoff?.awaitsDevice !== awaitsDevice) this.#backoff = { since: now, awaitsDevice };
    const pauseMs = (now - this.#backoff.since) * (awaitsDevice && posts === 0 ? FIRST_POST_PAUSE_RATIO : 1);
    return Math.min(Math.max(pauseMs, AGE_MS_MAX), awaitsDevice ? HOUR_MS : DAY_MS);
  }

  /** Looks the members up, if that is due and possible. Once the endpoint is open, it waits three seconds at most, and never rejects. */
  async refresh(): Promise<void> {
    const { endpoint, directory, people } = this.#services;
    // The Registry's answer cannot be stored before that.
    await endpoint.opened;
    const { state, since } = endpoint.state.connection;
    if (state === "offline") return;
    const now = endpoint.clock.monotonic();
    // A lookup from before this connection may have failed.
    const last = this.#lookup?.connectedAt === since ? this.#lookup : undefined;
    if (last !== undefined && now - last.at < AGE_MS_MAX) return last.done;
    const takesStored = directory.takeLookedUp(this.#written) || last !== undefined;
    const done = people.lookUp(agentsIn(this.#written), takesStored ? AGE_MS_MAX / 2 : 0);
    this.#lookup = { at: now, connectedAt: since, done };
    return done;
  }

  /** @throws the errors of `checkMembership`, and those of a lookup that is needed to decide it. */
  async checkMembership(): Promise<readonly MemberFacts[]> {
    const { endpoint, people } = this.#services;
    const written = this.#written;
    await endpoint.opened;
    let members = await people.membersOf(written);
    // A conversation that has begun needs no card (the Registry's signed record of a device), so it works offline.
    if (members.some(isUnknown) && (omitsDevice(written, endpoint) || (await lengthOf(endpoint, written)) === 0))
      members = await Promise.all(members.map((member) => this.#byItsCard(member)));
    checkMembership(written, members, endpoint);
    return members;
  }

  /** @throws the errors of `checkMembership` and of `endingOf`. */
  async checkPosting(): Promise<void> {
    const { endpoint } = this.#services;
    await this.refresh();
    const ending = await findEnding(endpoint, this.#written, await this.checkMembership());
    if (ending !== undefined) throw ending;
  }

  /** An unknown device's card still shows whether it is the own user's. */
  async #byItsCard(member: MemberFacts): Promise<MemberFacts> {
    const { endpoint, directory } = this.#services;
    const { user } = endpoint;
    const isOwn = isUnknown(member) && user !== undefined && (await directory.isDeviceOf(user, member.agent));
    return isOwn ? { ...member, user } : member;
  }
}

/** Returns why a conversation has ended, if it has. It reads the history only if a member is retired. */
export async function findEnding(
  endpoint: Endpoint,
  address: Address,
  members: readonly MemberFacts[],
): Promise<ConclaveError | undefined> {
  if (members.every(({ device }) => device !== "retired")) return undefined;
  return endingOf(members, endpoint.address, await lengthOf(endpoint, address));
}
