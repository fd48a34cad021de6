/** How members appear: their labels, tags and round pictures. */
import type { ChatLabels } from "@conclave/client/react";

import { element } from "../shared/dom.js";
import { agentName } from "./addresses.js";
import { ROLE_DETAILS, roleOf } from "./playground/roles.js";

/** The number of colours in styles/people.css. */
const COLOURS = 4;

/** Short labels begin with a capital, which no registered name can imitate. */
export function memberLabel(name: string, own: string): string {
  const role = roleOf(name);
  if (name === own) return "You";
  return role === undefined || role === "guest" ? name : ROLE_DETAILS[role].label;
}

/** Marks a member that is no person. */
const memberTag = (name: string): string | undefined => ROLE_DETAILS[roleOf(name) ?? "guest"].tag;

/** Gives the package's components the same labels and tags. */
export function labelsFor(own: string): Partial<ChatLabels> {
  return {
    displayName: (party) => memberLabel(agentName(party), own),
    nameTag: (party) => memberTag(agentName(party)),
  };
}

/** A coloured initial. It is decoration: the name is always given as text too. */
export function avatar(label: string, colour: number): HTMLElement {
  return element("span", {
    class: "avatar",
    "aria-hidden": "true",
    "data-colour": String(colour % COLOURS),
    "data-initial": label.charAt(0),
  });
}

export function memberRow(name: string, own: string, status?: HTMLElement): HTMLElement {
  const tag = memberTag(name);
  const mark = tag === undefined ? null : element("span", { class: "tag" }, tag);
  return element("li", { title: name }, element("strong", {}, memberLabel(name, own)), mark, status);
}
