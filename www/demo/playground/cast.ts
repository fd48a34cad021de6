/** Names the four members of this browser's playground. */
import type { AgentAddress, GroupAddress } from "@conclave/client";

import { DrawnNames } from "../drawn_names.js";

/** The registered names say who is no person, because other windows and exported files show only those. */
export const PARTS = {
  guest: { prefix: "guest", label: "You", tag: undefined },
  ada: { prefix: "ada-script", label: "Ada", tag: "scripted" },
  ben: { prefix: "ben-script", label: "Ben", tag: "scripted" },
  tally: { prefix: "tally-agent", label: "Tally", tag: "agent" },
} as const;

export type Role = keyof typeof PARTS;
export const ROLES = Object.keys(PARTS) as readonly Role[];

const names = new DrawnNames("conclave-playground");

export const hasCast = (): boolean => names.exist();
export const drawCast = (): void => names.draw();
export const nameFor = (role: Role): string => names.of(PARTS[role].prefix);
export const addressFor = (role: Role): AgentAddress => `agent:${nameFor(role)}`;
export const storeFor = (role: Role): string => `conclave playground ${nameFor(role)}`;
export const roomAddress = (): GroupAddress => `group:${ROLES.map(nameFor).sort().join(",")}`;

/** The role of a name in this browser's own playground. */
export function roleOf(name: string): Role | undefined {
  return ROLES.find((role) => names.is(name, PARTS[role].prefix));
}
