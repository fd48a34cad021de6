/** Draws a text with its links. `linkedBlocks` decides what is a link. */
import type { ReactNode } from "react";
import { linkedBlocks, type TextRun } from "../../../rules/content/links.js";

/** A link has no direction of its own: that would draw the words around it in another order than the report does. */
function drawRun({ text, isLink }: TextRun, index: number): ReactNode {
  if (!isLink) return text;
  return (
    <a key={index} href={text} target="_blank" rel="noopener noreferrer nofollow ugc" translate="no">
      {text}
    </a>
  );
}

/** Returns what stands in each block of a text. */
export const blocksWithLinks = (text: string, limit: number): ReactNode[] =>
  linkedBlocks(text, limit).map((runs) => runs.map(drawRun));
