/**
 * A post to a conversation that has ended would wait for ever, and one from the wrong device would begin another conversation. So a
 * view keeps its members' device lists fresh, and checks them before it stores anything.
 */
import { looksLikeDevice } from "../../rules/addresses.js";
import { agentsIn } from "../../rules/conversations/address.js";
import { checkMembership, endingOf, type Member, omitsDevice } from "../../rules/conversations/membership.js";
import type { Address } from "../../rules/types.js";
import { userOf } from "../users/devices.js";
import { lengthOf } from "./page_cache.js";
import type { Services } from "./services.js";

/** The age up to which an open view uses its last lookup. */
export const ROSTER_AGE_MS_MAX = 60_000;

export class Roster {
  readonly #services: Services;
  readonly #written: Address;
  /** `undefined` until the view is used after its opening. */
  #lookup: { readonly at: number; readonly done: Promise<void> } | undefined;

  /** `written` is the address as the app gave it. */
  constructor(services: Services, written: Address) {
    this.#services = services;
    this.#written = written;
  }

  /** The view is opened again, so the next `refresh` takes no stored answer. */
  expire(): void {
    this.#lookup = undefined;
  }

  /** Looks the members up, if that is due. It waits three seconds at most, and never rejects. */
  refresh(): Promise<void> {
    const { endpoint, people } = this.#services;
    const now = endpoint.clock.monotonic();
    if (this.#lookup === undefined || now - this.#lookup.at >= ROSTER_AGE_MS_MAX) {
      const maxAgeMs = this.#lookup === undefined ? 0 : ROSTER_AGE_MS_MAX / 2;
      this.#lookup = { at: now, done: people.lookUp(agentsIn(this.#written), maxAgeMs) };
    }
    return this.#lookup.done;
  }

  /** @throws the errors of `checkMembership`, and those of a lookup that is needed to decide it. */
  async checkMembership(): Promise<readonly Member[]> {
    const { endpoint, people } = this.#services;
    const members: Member[] = [];
    for (const member of await people.membersOf(this.#written)) {
      const isUnknown = looksLikeDevice(member.agent) && member.user === undefined && member.device !== "retired";
      const mayBeOwn = isUnknown && omitsDevice(this.#written, endpoint);
      members.push(mayBeOwn ? { ...member, user: await userOf(endpoint, member.agent) } : member);
    }
    checkMembership(this.#written, members, endpoint);
    return members;
  }

  /** @throws the errors of `checkMembership` and of `endingOf`. */
  async checkPosting(): Promise<void> {
    const { endpoint } = this.#services;
    await this.refresh();
    const members = await this.checkMembership();
    if (members.every(({ device }) => device !== "retired")) return;
    const ending = endingOf(members, endpoint.address, await lengthOf(endpoint, this.#written));
    if (ending !== undefined) throw ending;
  }
}
