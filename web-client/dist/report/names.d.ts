/** Members' names in a report. */
import type { Member } from "../api/certified.js";
import type { AgentAddress } from "../types.js";
/** Whether a user id has spaces, or characters outside ASCII. Either can make it look like another id. */
export declare const isUnusual: (userId: string) => boolean;
/** Such as `dana@example.org` or `user "auth0|5f7c"`. Every character outside ASCII is written as its code. */
export declare function userText(userId: string): string;
/** Formats agents as "ann, bob and eve". With a file's `members`, it shows a device as its user. */
export declare function namesText(
  agents: readonly {
    readonly agent: AgentAddress;
  }[],
  members?: readonly Member[],
): string;
/** Returns the members whose name looks like another member's, such as "alice" and "a1ice". */
export declare function lookalikes(members: readonly Member[]): Member[];
