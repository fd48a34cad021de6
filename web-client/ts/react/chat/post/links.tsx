/** Renders text with clickable links. `splitIntoLinkedBlocks` decides what counts as a link. */
import type { ReactNode } from "react";
import { splitIntoLinkedBlocks, type TextRun } from "../../../rules/content/links.js";

/**
 * Renders a run of plain text or a link. Links deliberately have no `dir` attribute, because it could display the
 * surrounding words in a different order from the verification report for an exported history.
 */
function renderTextRun({ text, isLink }: TextRun, index: number): ReactNode {
  if (!isLink) return text;
  return (
    <a key={index} href={text} target="_blank" rel="noopener noreferrer nofollow ugc" translate="no">
      {text}
    </a>
  );
}

/** Splits a text into blocks and returns the content of each, with at most `limit` links in total. */
export const renderLinkedBlocks = (text: string, limit: number): ReactNode[] =>
  splitIntoLinkedBlocks(text, limit).map((runs) => runs.map(renderTextRun));
