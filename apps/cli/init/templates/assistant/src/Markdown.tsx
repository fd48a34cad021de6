// Renders the assistant's Markdown. A model can be talked into writing anything, so its text must not load or run anything.

import { memo } from "react";
import ReactMarkdown, { type Components } from "react-markdown";
import remarkGfm from "remark-gfm";

const PLUGINS = [remarkGfm];

const COMPONENTS: Components = {
  // The browser would fetch an image without a click, and its URL could carry the conversation to a stranger.
  img: ({ alt }) => <span>[Image{alt && `: ${alt}`}]</span>,
  a: ({ href = "", children }) => {
    const host = /^https?:\/\//.test(href) && URL.canParse(href) ? new URL(href).host : undefined;
    if (!host) return children;
    return (
      <>
        <a href={href} target="_blank" rel="noopener noreferrer nofollow">
          {children}
        </a>
        {/* A link's text can claim any destination. */}
        {children !== href && ` (${host})`}
      </>
    );
  },
  // A keyboard user must be able to scroll wide code.
  pre: ({ children }) => <pre tabIndex={0}>{children}</pre>,
};

/** HTML in the text is shown as text. */
export const Markdown = memo(function Markdown({ text }: { text: string }) {
  return (
    <div className="markdown">
      <ReactMarkdown remarkPlugins={PLUGINS} components={COMPONENTS}>
        {text}
      </ReactMarkdown>
    </div>
  );
});
