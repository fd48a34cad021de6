/** Every receipt starts like this, and no export does. */
export declare const RECEIPT_START = '{"kind":"receipt_header",';
/** What the maker of a receipt claims. Nothing in it is signed, so the reader checks each field against the other lines. */
export interface ReceiptHeader {
  /** The Registry's first key, in base64url. */
  readonly registryKey: string;
  /** The rotations that lead to the keys of the members' cards. */
  readonly rotations: string;
  /** Whether the last line is a timestamp. */
  readonly timestamped: boolean;
  /** The ids of the users whose devices are the two members. */
  readonly users: readonly string[];
}
/** Returns the line, without its line feed. */
export declare function encodeHeader({ registryKey, rotations, timestamped, users }: ReceiptHeader): string;
/** Accepts only the text that {@link encodeHeader} writes, so the line has no room for words of its own. */
export declare function parseHeader(line: string): ReceiptHeader | "malformed" | "newer-format";
