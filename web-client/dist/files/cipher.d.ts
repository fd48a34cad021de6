export type Bytes = Uint8Array<ArrayBuffer>;
/** A ciphertext is this much longer than its file. */
export declare const TAG_BYTES = 16;
export declare const newKey: () => string;
export declare const encrypt: (key: string, plain: Bytes) => Promise<Bytes>;
/** Returns `undefined` if the ciphertext was not made with this key. */
export declare const decrypt: (key: string, sealed: Bytes) => Promise<Bytes | undefined>;
/** The SHA-256 in lower-case hexadecimal, as `sha256sum` prints it. */
export declare function sha256(bytes: Bytes): Promise<string>;
