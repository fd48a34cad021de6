/** Lists who said what, who signed it and who stored it. */
import { type Report, type ReportedFile, type ReportedMessage, splitIntoBlocks } from "@conclave/client/verify";
import { element } from "../shared/dom.js";
import type { Pictures } from "./pictures.js";

/** How many posts are added at a time, so that a long history does not freeze the page. */
const PAGE_POSTS = 50;

const LEGEND =
  "“Signed” means that a member's software accepted the message at this position in the conversation. “Stored” means that the software confirmed it had saved a copy.";

const RETIRED =
  "Warning: The author's device was retired, or their name suspended, before the server timestamped this file.";

/** A section with only some of a file's posts: from the index `start`, and before `end`. */
export interface Range {
  readonly id: string;
  readonly title: string;
  readonly start: number;
  readonly end: number;
  /** Whether another section follows. Only the last one has the legend. */
  readonly isFollowed?: boolean;
}

/** For each list, the function that adds all its remaining posts. */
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

/** In one element, a hostile text would take seconds to lay out. */
const renderBlocks = (text: string): HTMLElement[] =>
  splitIntoBlocks(text).map((block) => element("span", { class: "block" }, block));

/** Everything that a member wrote stands inside a frame, and nothing else does. */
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
    // A file that does not match is reported by one of the marks instead.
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
