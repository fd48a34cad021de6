/**
 * Renders the parts of a post. A malicious post can take a browser seconds to lay out, so long texts and long lists of
 * parts are split into *blocks*. All blocks are in the document, but the browser lays out only those near the viewport.
 */
import { memo, type ReactNode } from "react";
import { BLOCK_LENGTH, splitIntoBlocks } from "../../../rules/content/text_blocks.js";
import { LINKS_MAX } from "../../../rules/content/links.js";
import type { DisplayPart } from "../../../rules/content/text.js";
import type { Row } from "../../../conversations/rules/types.js";
import { DataPart } from "./app_cards.js";
import { PostFile } from "./files.js";
import { FormattedText } from "./formatted_text.js";
import { renderLinkedBlocks } from "./links.js";
import type { ChatPresenter } from "../presenter.js";
import type { Thread } from "../rules/card_replies.js";

const PARTS_PER_BLOCK = 16;

const renderBlock = (children: ReactNode, index: number): ReactNode => (
  <div key={index} className="conclave-block">
    {children}
  </div>
);

/**
 * Renders a text or data part. A post's link limit is divided among its parts. Data parts get no links, because JSON
 * escaping can alter a URL.
 */
function renderTextPart({ kind, text }: DisplayPart, partCount: number): ReactNode {
  const blocks = kind === "text" ? renderLinkedBlocks(text, Math.floor(LINKS_MAX / partCount)) : splitIntoBlocks(text);
  return text.length > BLOCK_LENGTH ? blocks.map(renderBlock) : blocks[0];
}

interface PartsProps {
  /** The post and its replies, passed only if app cards may need them, for the same reason as `row`. */
  readonly thread: Thread | undefined;
  readonly parts: readonly DisplayPart[];
  /**
   * The post's row, passed only if the app supplies `renderText`. A row changes with every signature, which defeats the
   * `memo` around `Parts`.
   */
  readonly row: Row | undefined;
  readonly presenter: ChatPresenter;
}

export const Parts = /* @__PURE__ */ memo(function Parts({ thread, parts, row, presenter }: PartsProps): ReactNode {
  const drawn = parts.map((part, index) => {
    if (part.kind === "file") return <PostFile key={index} file={part.file} presenter={presenter} />;
    const text = (
      <div key={index} className="conclave-post-text" data-kind={part.kind} dir={part.kind === "data" ? "ltr" : "auto"}>
        {renderTextPart(part, parts.length)}
      </div>
    );
    if (part.kind === "data")
      return (
        <DataPart key={index} thread={thread} index={index} presenter={presenter}>
          {text}
        </DataPart>
      );
    if (row === undefined) return text;
    return (
      <FormattedText key={index} row={row} index={index} presenter={presenter}>
        {text}
      </FormattedText>
    );
  });
  const outsideBlocks = parts.reduce((sum, { text }) => sum + (text.length > BLOCK_LENGTH ? 0 : text.length), 0);
  if (parts.length <= PARTS_PER_BLOCK && outsideBlocks <= BLOCK_LENGTH) return drawn;
  return Array.from({ length: Math.ceil(parts.length / PARTS_PER_BLOCK) }, (_, index) =>
    renderBlock(drawn.slice(index * PARTS_PER_BLOCK, (index + 1) * PARTS_PER_BLOCK), index),
  );
});
