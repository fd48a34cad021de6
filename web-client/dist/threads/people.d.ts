/** What threads ask about users and their devices. `../users.ts` has the rules, and this file keeps its answers in memory. */
import type { Endpoint } from "../endpoint.js";
import type { Address, AgentAddress, Post, UserAddress } from "../types.js";
import { type AuthorCheck, type Device } from "../users.js";
import type { Party } from "./types.js";
export interface People {
  readonly own: UserAddress | undefined;
  /** An agent's user, or the agent if it has none. `undefined` while that is not known. */
  partyOf(agent: AgentAddress): Promise<Party | undefined>;
  /** The stored list; `undefined` while there is none. */
  devicesOf(user: UserAddress): Promise<readonly Device[] | undefined>;
  /** Asks the Registry in the background, unless that was done within a minute. */
  lookUp(user: UserAddress): void;
  /** Throws if it is not known. */
  recipientsOf(user: UserAddress, maxAgeMs?: number): Promise<readonly AgentAddress[]>;
  /** Tells whether the post of one of `user`'s devices counts. */
  judge(
    user: UserAddress,
    conversation: Address,
    post: Post & {
      readonly position?: number;
    },
  ): Promise<AuthorCheck>;
  accept(device: AgentAddress): Promise<void>;
}
/** Calls `onChange` when an answer may have changed. */
export declare function peopleOf(endpoint: Endpoint, onChange: () => void): People;
