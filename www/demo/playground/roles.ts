/**
 * Generates and stores the names of the four members of this browser's playground. The names are reused across visits,
 * because registration is permanent and rate-limited.
 */
import type { AgentAddress, GroupAddress } from "@conclave/client";

/**
 * The name prefix, label and tag of each role. The prefix shows that a member is a script or an agent, because other
 * windows and exported files display only the registered name.
 */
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

/** The random suffix that the four members' names share. */
let suffix = storedSuffix();

function storedSuffix(): string | undefined {
  try {
    return localStorage.getItem(STORAGE_KEY)?.match(/^[a-z0-9]{6}$/)?.[0];
  } catch {
    // Expected: the browser blocks storage. The user sees an error about this when opening an agent.
    return undefined;
  }
}

/**
 * Returns whether this browser has stored playground names. Re-reads the storage, because another window may have
 * generated names since this page loaded.
 */
export function hasStoredNames(): boolean {
  suffix = storedSuffix();
  return suffix !== undefined;
}

/** Generates and stores a new random suffix for the members' names. */
export function generateNames(): void {
  suffix = Array.from(crypto.getRandomValues(new Uint8Array(6)), (byte) => LETTERS[byte % LETTERS.length]).join("");
  localStorage.setItem(STORAGE_KEY, suffix);
}

export const nameFor = (role: Role): string => `${ROLE_DETAILS[role].prefix}-${suffix}`;
export const addressFor = (role: Role): AgentAddress => `agent:${nameFor(role)}`;
export const storeFor = (role: Role): string => `conclave playground ${nameFor(role)}`;
export const roomAddress = (): GroupAddress => `group:${ROLES.map(nameFor).sort().join(",")}`;

/** Returns the role of `name` in this browser's playground, or `undefined` if it is not one of the four members. */
export function roleOf(name: string): Role | undefined {
  return suffix === undefined ? undefined : ROLES.find((role) => name === nameFor(role));
}
