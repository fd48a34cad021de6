/** Renders the parts of a message: its text, its data and the names of its attachments. */
import type { DisplayPart } from "../../rules/content/text.js";
import { splitIntoBlocks } from "../../rules/content/text_blocks.js";
import type { DataFieldReader, DataValue } from "../data_fields.js";
import { type Child, element } from "./dom.js";

/** Renders text in several blocks, because a malicious text could take seconds to lay out as one element. */
const blocksView = (text: string): HTMLElement[] =>
  splitIntoBlocks(text).map((block) => element("span", { class: "report-block" }, block));

/** Renders a member's text in its own direction, which is the layout that was checked for hidden characters. */
export const textView = (text: string, part?: "text"): HTMLElement =>
  element("p", { "data-part": part, dir: "auto" }, ...blocksView(text));

function valueView(value: DataValue): HTMLElement {
  if (typeof value === "string") return textView(value);
  const rows = value.map(([name, inner]) =>
    element("tr", {}, element("th", { scope: "row" }, textView(name)), element("td", {}, valueView(inner))),
  );
  return element("table", {}, element("tbody", {}, ...rows));
}

/** Renders a data part as a table of its fields. Data with no fields, or too many, is shown in full as JSON. */
export function dataView(json: string, reader: DataFieldReader): HTMLElement {
  const fields = reader.read(json);
  const contents = fields === undefined ? element("pre", {}, ...blocksView(json)) : valueView(fields);
  return element("div", { "data-part": "data", dir: "ltr" }, contents);
}

/** Renders an attachment's signed name in a box, which a message's text cannot imitate. */
export function attachmentView({ name }: DisplayPart & { kind: "file" }, number: number, link: Child): HTMLElement {
  return element(
    "div",
    { class: "report-attachment", "data-testid": "attachment" },
    element("span", { class: "report-quiet" }, `Attached file ${number}: `),
    element("bdi", { "data-part": "file", dir: "ltr" }, name),
    link,
  );
}
