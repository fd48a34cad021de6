// Renders the assistant's Markdown. A model can be talked into writing anything, so its text must not be able to load
// or run anything, or freeze the page. markdown-it only parses the text. This file builds the React elements itself,
// without going through HTML.

import { markHidden } from "@conclave/client";
import type { Token } from "markdown-it";
import { createElement, memo, type ReactNode } from "react";
import { isLossless, parseMarkdown } from "./markdown_tokens.ts";

/**
 * The limits beyond which text is shown unformatted. A few kilobytes of Markdown can expand into a huge table or a very
 * deep tree.
 */
const TOKENS_MAX = 20_000;
const DEPTH_MAX = 40;

export const Markdown = memo(function Markdown({ text }: { text: string }) {
  const tokens = parseMarkdown(text);
  const nodes = tokens.length <= TOKENS_MAX && isLossless(text, tokens) ? toNodes(tokens) : undefined;
  return <div className="markdown">{nodes ?? <p className="unformatted">{markHidden(text)}</p>}</div>;
});

/** Turns the flat list of opening, closing and leaf tokens into a tree. Returns `undefined` if the tree is too deep. */
function toNodes(tokens: Token[]) {
  const parents: { opening: Token; siblings: ReactNode[] }[] = [];
  let nodes: ReactNode[] = [];
  for (const token of tokens.filter(({ hidden }) => !hidden)) {
    if (token.nesting === 0) {
      nodes.push(renderLeaf(token, nodes.length));
    } else if (token.nesting === 1) {
      if (parents.push({ opening: token, siblings: nodes }) > DEPTH_MAX) return undefined;
      nodes = [];
    } else {
      const { opening, siblings } = parents.pop()!;
      siblings.push(renderContainer(opening, nodes, siblings.length));
      nodes = siblings;
    }
  }
  return nodes;
}

// oxlint-disable-next-line conclave/no-raw-content -- This is the content of a token, and not of a post.
function renderLeaf({ type, content }: Token, key: number): ReactNode {
  // Mark hidden characters after parsing, because that is when references such as `&#x202E;` are decoded.
  const text = markHidden(content);
  switch (type) {
    case "softbreak":
    case "hardbreak":
      return <br key={key} />;
    case "hr":
      return <hr key={key} />;
    case "detail":
      return <bdi key={key}>{text}</bdi>;
    case "code_inline":
      return <code key={key}>{text}</code>;
    case "code_block":
    case "fence":
      return (
        <pre key={key} tabIndex={0}>
          <code>{text}</code>
        </pre>
      );
    // Never render images: the browser would fetch one without a click, and its URL could leak the conversation to a
    // third party.
    case "image":
      return `[Image: ${text}]`;
    default:
      return text;
  }
}

function renderContainer(opening: Token, children: ReactNode[], key: number): ReactNode {
  // Number each list item as it was written, because the browser would count up from the first.
  if (opening.tag === "li") return createElement("li", { key, value: opening.info || undefined }, children);
  if (opening.tag !== "a") return createElement(opening.tag, { key }, children);
  const href = String(opening.attrGet("href"));
  if (!/^https?:\/\//.test(href) || !URL.canParse(href)) return <span key={key}>{children}</span>;
  // Every link's URL is shown, but one such as `https://bank.example@evil.test` can mislead. Add the real host unless
  // the URL starts with it.
  const { host, origin } = new URL(href);
  const showsHost = `${href}/`.startsWith(`${origin}/`);
  return (
    <span key={key}>
      <a href={href} target="_blank" rel="noopener noreferrer nofollow" dir="auto">
        {children}
      </a>
      {!showsHost && <bdi>{` (${host})`}</bdi>}
    </span>
  );
}
