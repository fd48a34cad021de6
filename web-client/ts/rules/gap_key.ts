/** `Endpoint.forget` must delete the value that `agents/gaps.ts` stores for a conversation, and cannot import that code. */
import { addressHash } from "./address_hash.js";
import type { Address } from "./types.js";

export const gapKey = async (address: Address): Promise<string> => `conversations/gap/${await addressHash(address)}`;
