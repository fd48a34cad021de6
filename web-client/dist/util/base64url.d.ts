/** Unpadded base64url (RFC 4648, section 5). */
/** Encodes bytes as base64url. */
export declare function toBase64url(bytes: Uint8Array): string;
/** Decodes base64url. */
export declare function fromBase64url(text: string): Uint8Array<ArrayBuffer>;
