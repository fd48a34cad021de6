/**
 * Lets the app format a text part, for example as Markdown (decision 0087). Formatting can hide words that the author
 * signed, so the plain text is always one click away. Start at `FormattedText`.
 */
import { createContext, type ReactNode, useContext } from "react";
import { renderableText } from "../../../rules/display/app_rendered_parts.js";
import type { Row } from "../../../conversations/rules/types.js";
import { AppErrorBoundary, useGuardedCallback } from "../callback_guards.js";
import type { ChatPresenter } from "../presenter.js";

/** The argument of {@link ChatProps.renderText}, which describes one text part of a post. */
export interface PostText {
  /** The plain text, as the chat would show it by default. */
  readonly text: string;
  /** The post that contains the text. Check its `from`, and format only the text of authors that you trust. */
  readonly row: Row;
}

/** Provides the app's `renderText`, if it has one. */
export const RenderTextContext = /* @__PURE__ */ createContext<((text: PostText) => ReactNode) | undefined>(undefined);

interface FormattedTextProps {
  readonly row: Row;
  /** The part's index among the post's parts. */
  readonly index: number;
  readonly presenter: ChatPresenter;
  /** The part rendered as plain text. */
  readonly children: ReactNode;
}

/** Renders the app's formatted version of a text part, falling back to the plain text. */
export function FormattedText({ row, index, presenter, children }: FormattedTextProps): ReactNode {
  const render = useGuardedCallback("renderText", useContext(RenderTextContext));
  const text = renderableText(row, index);
  const drawn = text !== undefined && render({ text, row });
  if (!drawn) return children;
  return (
    <AppErrorBoundary prop="renderText" resetKey={row} fallback={children}>
      <div className="conclave-formatted">
        <div dir="auto">{drawn}</div>
        <details>
          <summary>{presenter.labels.signedText}</summary>
          {children}
        </details>
      </div>
    </AppErrorBoundary>
  );
}
