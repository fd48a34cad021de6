/**
 * Names the four members of this browser's playground. A registration is permanent and rate-limited, so the names are
 * used again.
 */
import type { AgentAddress, GroupAddress } from "@conclave/client";

/** The registered names say who is no person, because other windows and exported files show only those. */
export const ROLE_DETAILS = {
  guest: { prefix: "guest", label: "You", tag: undefined },
  ada: { prefix: "ada-script", label: "Ada", tag: "scripted" },
  ben: { prefix: "ben-script", label: "Ben", tag: "scripted" },
  tally: { prefix: "tally-agent", label: "Tally", tag: "agent" },
} as const;

export type Role = keyof typeof ROLE_DETAILS;
export const ROLES = Object.keys(ROLE_DETAILS) as readonly Role[];

const STORAGE_KEY = "conclave-playground";
const LETTERS = "abcdefghijkmnpqrstuvwxyz23456789";

/** The random end that the four names share. */
let suffix = storedSuffix();

function storedSuffix(): string | undefined {
  try {
    return localStorage.getItem(STORAGE_KEY)?.match(/^[a-z0-9]{6}$/)?.[0];
  } catch {
    // Expected: the browser blocks storage. Opening an agent reports that.
    return undefined;
  }
}

/** Whether this browser has names. Another window may have drawn them since this page loaded. */
export function hasStoredNames(): boolean {
  suffix = storedSuffix();
  return suffix !== undefined;
}

/** Draws and stores new names. */
export function generateNames(): void {
  suffix = Array.from(crypto.getRandomValues(new Uint8Array(6)), (byte) => LETTERS[byte % LETTERS.length]).join("");
  localStorage.setItem(STORAGE_KEY, suffix);
}

export const nameFor = (role: Role): string => `${ROLE_DETAILS[role].prefix}-${suffix}`;
export const addressFor = (role: Role): AgentAddress => `agent:${nameFor(role)}`;
export const storeFor = (role: Role): string => `conclave playground ${nameFor(role)}`;
export const roomAddress = (): GroupAddress => `group:${ROLES.map(nameFor).sort().join(",")}`;

/** The role of a name in this browser's own playground. */
export function roleOf(name: string): Role | undefined {
  return suffix === undefined ? undefined : ROLES.find((role) => name === nameFor(role));
}
