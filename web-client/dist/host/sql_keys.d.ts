import type { Key } from "./host.js";
export declare function encodeKey(key: Key): Uint8Array;
/** An upper bound for all keys that begin with these parts. */
export declare const beyond: (prefix: Key) => Uint8Array;
/** @throws {@link StoreError} `corrupt` */
export declare function decodeKey(bytes: unknown): Key;
