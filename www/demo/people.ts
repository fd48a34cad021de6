/** How members appear: their labels, tags and round pictures. */
import type { Address } from "@conclave/client";

import { element } from "../shared/dom.js";
import { othersIn } from "./addresses.js";
import { PARTS, roleOf, ROLES } from "./playground/cast.js";

/** The number of colours in styles/people.css. */
const COLOURS = 4;

/** Short labels begin with a capital, which no registered name can imitate. */
export function labelOf(name: string, own: string): string {
  const role = roleOf(name);
  if (name === own) return "You";
  return role === undefined || role === "guest" ? name : PARTS[role].label;
}

/** A conversation's title: the labels of the other members. */
export function titleOf(address: Address, own: string): string {
  return othersIn(address, own)
    .map((name) => labelOf(name, own))
    .join(", ");
}

/** Marks a member that is no person. */
export function tagOf(name: string): HTMLElement | null {
  const { tag } = PARTS[roleOf(name) ?? "guest"];
  return tag === undefined ? null : element("span", { class: "tag" }, tag);
}

/** A coloured initial. It is decoration: the name is always given as text too. */
export function avatar(name: string, label = name): HTMLElement {
  const role = roleOf(name);
  const colour =
    role === undefined ? [...name].reduce((sum, letter) => sum + letter.charCodeAt(0), 0) : ROLES.indexOf(role);
  return circle(label, colour);
}

export function circle(label: string, colour: number): HTMLElement {
  return element("span", {
    class: "avatar",
    "aria-hidden": "true",
    "data-colour": String(colour % COLOURS),
    "data-initial": label.charAt(0),
  });
}

export function memberRow(name: string, own: string, status?: HTMLElement): HTMLElement {
  const label = labelOf(name, own);
  return element("li", { title: name }, avatar(name, label), element("strong", {}, label), tagOf(name), status);
}
