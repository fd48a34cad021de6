/** The shop's agent and the three people whom it asks. Each is an ordinary endpoint in this page, and they talk only through the server. */
import { Endpoint } from "@conclave/client";

import { deployment } from "../access.js";
import { DrawnNames, isNameLost } from "../drawn_names.js";
import { circle } from "../people.js";

/** The registered names say that these are no real people, because a receipt shows only those. */
const PREFIXES = { Shop: "shop-agent", Ann: "ann-demo", Ben: "ben-demo", Cem: "cem-demo" } as const;

export type Role = keyof typeof PREFIXES;
export type Cast = Readonly<Record<Role, Endpoint>>;

export const TEAM = ["Ann", "Ben", "Cem"] as const;
export const ROLES = ["Shop", ...TEAM] as const;

const names = new DrawnNames("conclave-approval");

/** Opens all four endpoints, or none. With `mayRename`, draws new names if the old ones are lost. */
export async function openCast(mayRename = true): Promise<Cast> {
  if (!names.exist()) names.draw();
  const opened: Partial<Record<Role, Endpoint>> = {};
  const open = async (role: Role): Promise<void> => {
    opened[role] = await Endpoint.open({ ...deployment(), name: names.of(PREFIXES[role]) });
  };
  try {
    // The shop goes first, so that a refusal by the Registry costs one attempt and not four.
    await open("Shop");
    const team = TEAM.map(open);
    // Expected: a member cannot open. The next line throws that error, once no opening is under way.
    await Promise.allSettled(team);
    await Promise.all(team);
    return opened as Cast;
  } catch (failure) {
    await Promise.all(Object.values(opened).map((endpoint) => endpoint.close()));
    if (!(mayRename && isNameLost(failure))) throw failure;
    names.draw();
    return openCast(false);
  }
}

/** The short name of a member of the cast. Any other address stays as it is. */
export function labelOf(address: string): string {
  return ROLES.find((role) => address === `agent:${names.of(PREFIXES[role])}`) ?? address;
}

/** A member's coloured initial. */
export function faceOf(label: string): HTMLElement {
  return circle(label, (ROLES as readonly string[]).indexOf(label));
}
