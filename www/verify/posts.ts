/** Renders the list of messages, with each one's author and the members that signed and stored it. */
import { type Report, type ReportedFile, type ReportedMessage, splitIntoBlocks } from "@conclave/client/verify";
import { element } from "../shared/dom.js";
import type { Pictures } from "./pictures.js";

/** The number of posts rendered at a time, so that a long history does not freeze the page. */
const PAGE_POSTS = 50;

const LEGEND =
  "“Signed” means that a member's software accepted the message at this position in the conversation. “Stored” means that the software confirmed it had saved a copy.";

const RETIRED =
  "Warning: The author's device was retired, or their name suspended, before the server timestamped this file.";

/** A section that shows a slice of a file's posts, from index `start` (inclusive) to `end` (exclusive). */
export interface Range {
  readonly id: string;
  readonly title: string;
  readonly start: number;
  readonly end: number;
  /** Whether another section follows. The legend is shown only in the last section. */
  readonly isFollowed?: boolean;
}

/** Maps each list of posts to a function that renders its remaining posts, for printing. */
const completions = new WeakMap<Element, () => void>();

window.addEventListener("beforeprint", () => {
  for (const list of document.querySelectorAll(".posts")) completions.get(list)?.();
});

export function postsView({ messages, files, verdict }: Report, pictures: Pictures, range?: Range): HTMLElement[] {
  const posts = messages.slice(range?.start, range?.end);
  if (posts.length === 0) return [];
  const verified = verdict !== "failed";
  const list = element("ol", { class: "posts" });
  const more = element("button", { type: "button", class: "screen" });
  const add = (count: number): void => {
    const from = list.childElementCount;
    for (const post of posts.slice(from, from + count))
      list.append(
        postView(
          post,
          files.filter(({ message }) => message === post.number),
          pictures,
        ),
      );
    more.hidden = from + count >= posts.length;
    const left = posts.slice(from + count);
    const marked = left.filter(({ marks }) => marks.length > 0).length;
    more.textContent = `Show more messages (${left.length} left${marked > 0 ? `, ${marked} with a note or warning` : ""})`;
  };
  add(PAGE_POSTS);
  more.addEventListener("click", () => {
    const last = list.lastElementChild;
    add(PAGE_POSTS);
    (last?.nextElementSibling as HTMLElement | null)?.focus();
  });
  completions.set(list, () => add(posts.length));
  return [
    element(
      "section",
      { id: range?.id ?? "messages", class: "messages" },
      element("h2", {}, range?.title ?? (verified ? "Who said what" : "Messages before the problem")),
      list,
      more,
      range?.isFollowed ? null : element("p", { class: "quiet legend" }, LEGEND),
      verified
        ? null
        : element("p", { class: "stopped" }, "The check failed after this point. Do not rely on this file."),
    ),
  ];
}

/** Splits a text into several elements, because a maliciously crafted text could take seconds to lay out as one. */
const renderBlocks = (text: string): HTMLElement[] =>
  splitIntoBlocks(text).map((block) => element("span", { class: "block" }, block));

/**
 * Renders one post. Everything that a member wrote appears inside a frame, and the report's own text stays outside it.
 */
function postView(
  { number, author, isRetired, claimedTime, repliesTo, parts, marks, signers }: ReportedMessage,
  files: readonly ReportedFile[],
  pictures: Pictures,
): HTMLElement {
  const words = parts.map(({ kind, text }) =>
    kind === "data"
      ? element("pre", {}, ...renderBlocks(text))
      : element("p", { class: kind, dir: kind === "text" ? "auto" : "ltr" }, ...renderBlocks(text)),
  );
  return element(
    "li",
    {
      "data-testid": "post",
      tabindex: "-1",
      class: (marks.some(({ isWarning }) => isWarning) || isRetired) && "marked",
    },
    element("h3", {}, element("span", { class: "quiet" }, `${number}. `), author),
    repliesTo &&
      element(
        "div",
        { class: "replied quiet", "data-testid": "replied" },
        element("p", {}, `${repliesTo.title}:`),
        element("blockquote", {}, element("p", { dir: "auto" }, repliesTo.text)),
      ),
    element("blockquote", {}, ...words),
    // An attachment that does not match is reported by a warning on the post instead.
    ...files
      .filter(({ status }) => status === "matches")
      .flatMap((file) => [
        element("p", { class: "quiet", "data-file": file.status }, `File ${file.number}: ${file.text}`),
        pictures.get(file),
      ]),
    ...marks.map(({ kind, isWarning, text }) =>
      element(
        "p",
        { class: isWarning ? "warning" : "noted", "data-testid": "mark", "data-kind": kind },
        `${isWarning ? "Warning" : "Note"}: ${text}`,
      ),
    ),
    isRetired ? element("p", { class: "warning", "data-testid": "retired", "data-kind": "retired" }, RETIRED) : null,
    element("p", { class: "signers quiet" }, [claimedTime, signers].filter(Boolean).join(" ")),
  );
}
