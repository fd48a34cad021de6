/** Helpers for displaying members' labels, tags and avatars. */
import type { ChatLabels } from "@conclave/client/react";

import { element } from "../shared/dom.js";
import { agentName } from "./addresses.js";
import { ROLE_DETAILS, roleOf } from "./playground/roles.js";

/** The number of avatar colours defined in styles/people.css. */
const COLOURS = 4;

/**
 * Returns a member's display name. Short labels such as "You" and "Ada" start with a capital letter, so registered
 * names, which are lower case, cannot impersonate them.
 */
export function memberLabel(name: string, own: string): string {
  const role = roleOf(name);
  if (name === own) return "You";
  return role === undefined || role === "guest" ? name : ROLE_DETAILS[role].label;
}

/** Returns the tag that identifies a member as a script or agent rather than a person, if it has one. */
const memberTag = (name: string): string | undefined => ROLE_DETAILS[roleOf(name) ?? "guest"].tag;

/** Returns the labels that make the client's React components use the demo's display names and tags. */
export function labelsFor(own: string): Partial<ChatLabels> {
  return {
    displayName: (party) => memberLabel(agentName(party), own),
    nameTag: (party) => memberTag(agentName(party)),
  };
}

/**
 * Creates an avatar that shows an initial on a coloured circle. It is purely decorative, because the name also appears
 * as text.
 */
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
