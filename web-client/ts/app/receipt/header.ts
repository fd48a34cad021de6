/** Writes and parses the first line of a receipt. `docs/evidence.md` has the whole format. */
import { isUserId } from "../../rules/users/principal.js";

/** Every receipt starts like this, and no export does. */
export const RECEIPT_START = '{"kind":"receipt_header",';

const VERSION = 1;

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
export function encodeHeader({ registryKey, rotations, timestamped, users }: ReceiptHeader): string {
  return JSON.stringify({ kind: "receipt_header", registryKey, rotations, timestamped, users, version: VERSION });
}

/** Accepts only the text that {@link encodeHeader} writes, so the line has no room for words of its own. */
export function parseHeader(line: string): ReceiptHeader | "malformed" | "newer-format" {
  let fields: Record<string, unknown>;
  try {
    fields = Object(JSON.parse(line)) as Record<string, unknown>;
  } catch {
    return "malformed";
  }
  const { registryKey, rotations, timestamped, users, version } = fields;
  if (typeof version === "number" && version > VERSION) return "newer-format";
  if (typeof registryKey !== "string" || !/^[\w-]{43}$/.test(registryKey)) return "malformed";
  if (typeof rotations !== "string" || typeof timestamped !== "boolean") return "malformed";
  if (!Array.isArray(users) || users.length > 2 || !users.every(isUserId)) return "malformed";
  const header = { registryKey, rotations, timestamped, users: [...new Set<string>(users)] };
  return encodeHeader(header) === line ? header : "malformed";
}
