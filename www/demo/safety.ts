/** Shows the safety numbers of a conversation's members, both as digits and as a picture. */
import type { Address, Endpoint } from "@conclave/client";

import { parseOtherMembers } from "./addresses.js";
import { showFailure } from "./alert.js";
import { element } from "../shared/dom.js";
import { memberLabel } from "./people.js";

/**
 * Five tile colours that differ in brightness as well as hue. Combined with two shapes, they give each of the ten
 * digits a distinct tile.
 */
const COLOURS = ["#000000", "#0072b2", "#d55e00", "#56b4e9", "#f0e442"];
const COLUMNS = 10;
const TILE_PIXELS = 18;

/**
 * Builds the safety numbers panel. The numbers are reloaded each time the panel is opened, because they change when a
 * member's key changes.
 */
export function safetyPanel(endpoint: Endpoint, address: Address): HTMLElement {
  const numbers = element("div");
  const panel = element(
    "details",
    {},
    element("summary", { "data-testid": "safety-summary" }, "Safety numbers"),
    element(
      "p",
      { class: "hint" },
      "Compare every digit, or the whole picture, in person or on a call. If they match, you have each other's real keys.",
    ),
    numbers,
  );
  const row = async (name: string): Promise<HTMLElement> => {
    const number = await endpoint.safetyNumber(`agent:${name}`);
    const digits = element("code", { "data-testid": "safety-number" }, number);
    return element(
      "div",
      { class: "safety" },
      element("h3", {}, `You and ${memberLabel(name, endpoint.name)}`),
      drawSafetyPicture(number),
      digits,
    );
  };
  panel.addEventListener("toggle", () => {
    if (!panel.open) return;
    Promise.all(parseOtherMembers(address, endpoint.name).map(row)).then((rows) => {
      numbers.replaceChildren(...rows);
      panel.scrollIntoView({ block: "nearest" });
    }, showFailure);
  });
  return panel;
}

/**
 * Draws a safety number as a grid with one tile per digit. All digits are included, because a picture of only some
 * would be easier to forge.
 */
function drawSafetyPicture(number: string): HTMLCanvasElement {
  const digits = [...number.replaceAll(" ", "")].map(Number);
  const canvas = element("canvas", {
    role: "img",
    "aria-label": "The safety number as a picture",
    "data-testid": "safety-picture",
  });
  canvas.width = COLUMNS * TILE_PIXELS;
  canvas.height = (digits.length / COLUMNS) * TILE_PIXELS;
  const pen = canvas.getContext("2d");
  if (pen === null) return canvas;
  // Use a white background in both the light and the dark theme.
  pen.fillStyle = "#ffffff";
  pen.fillRect(0, 0, canvas.width, canvas.height);
  pen.scale(TILE_PIXELS, TILE_PIXELS);
  digits.forEach((digit, index) => {
    const x = index % COLUMNS;
    const y = Math.floor(index / COLUMNS);
    pen.fillStyle = COLOURS[digit % COLOURS.length] ?? "";
    pen.beginPath();
    if (digit < COLOURS.length) pen.rect(x, y, 1, 1);
    else pen.arc(x + 0.5, y + 0.5, 0.35, 0, 2 * Math.PI);
    pen.fill();
  });
  return canvas;
}
