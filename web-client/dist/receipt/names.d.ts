import type { Party } from "./read.js";
/** Such as `dana@example.org`, `agent:shop` or `user "auth0|5f7c"`. */
export declare function partyText({ agent, isDevice, userId }: Party): string;
/** Like {@link partyText}, for the start of a sentence. An address keeps its letters. */
export declare const partyFirst: (party: Party) => string;
/** A text is quoted whole or not at all: its start alone could say the opposite. */
export declare const requestText: (text: string) => string;
