/** Writes and parses the first line of a receipt. `docs/evidence.md` has the whole format. */
import { isUserId } from "../api/principal.js";
/** Every receipt starts like this, and no export does. */
export const RECEIPT_START = '{"kind":"receipt_header",';
const VERSION = 1;
/** Returns the line, without its line feed. */
export function encodeHeader({ registryKey, rotations, timestamped, users }) {
  return JSON.stringify({ kind: "receipt_header", registryKey, rotations, timestamped, users, version: VERSION });
}
/** Accepts only the text that {@link encodeHeader} writes, so the line has no room for words of its own. */
export function parseHeader(line) {
  let fields;
  try {
    fields = Object(JSON.parse(line));
  } catch {
    return "malformed";
  }
  const { registryKey, rotations, timestamped, users, version } = fields;
  if (typeof version === "number" && version > VERSION) return "newer-format";
  if (typeof registryKey !== "string" || !/^[\w-]{43}$/.test(registryKey)) return "malformed";
  if (typeof rotations !== "string" || typeof timestamped !== "boolean") return "malformed";
  if (!Array.isArray(users) || users.length > 2 || !users.every(isUserId)) return "malformed";
  const header = { registryKey, rotations, timestamped, users: [...new Set(users)] };
  return encodeHeader(header) === line ? header : "malformed";
}
