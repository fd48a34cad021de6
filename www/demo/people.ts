/** How members appear: their labels, tags and round pictures. */
import type { ChatLabels } from "@conclave/client/react";

import { element } from "../shared/dom.js";
import { nameOf } from "./addresses.js";
import { PARTS, roleOf } from "./playground/cast.js";

/** The number of colours in styles/people.css. */
const COLOURS = 4;

/** Short labels begin with a capital, which no registered name can imitate. */
export function labelOf(name: string, own: string): string {
  const role = roleOf(name);
  if (name === own) return "You";
  return role === undefined || role === "guest" ? name : PARTS[role].label;
}

/** Marks a member that is no person. */
const tagOf = (name: string): string | undefined => PARTS[roleOf(name) ?? "guest"].tag;

/** Gives the package's components the same labels and tags. */
export function labelsFor(own: string): Partial<ChatLabels> {
  return { displayName: (party) => labelOf(nameOf(party), own), nameTag: (party) => tagOf(nameOf(party)) };
}

/** A coloured initial. It is decoration: the name is always given as text too. */
export function circle(label: string, colour: number): HTMLElement {
  return element("span", {
    class: "avatar",
    "aria-hidden": "true",
    "data-colour": String(colour % COLOURS),
    "data-initial": label.charAt(0),
  });
}

export function memberRow(name: string, own: string, status?: HTMLElement): HTMLElement {
  const tag = tagOf(name);
  const mark = tag === undefined ? null : element("span", { class: "tag" }, tag);
  return element("li", { title: name }, element("strong", {}, labelOf(name, own)), mark, status);
}
