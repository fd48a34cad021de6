/** Lists who said what, who signed it and who stored it. */
import { type Report, type ReportedFile, type ReportedMessage, valueElement } from "@conclave/client/verify";
import { element } from "../shared/dom.js";

/** How many posts are added at a time, so that a long history does not freeze the page. */
const PAGE_POSTS = 50;

export function postsView({ messages: posts, files, verdict }: Report): HTMLElement[] {
  window.onbeforeprint = null;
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
        ),
      );
    more.hidden = from + count >= posts.length;
    more.textContent = `Show more messages (${posts.length - list.childElementCount} left)`;
  };
  add(PAGE_POSTS);
  more.addEventListener("click", () => {
    const last = list.lastElementChild;
    add(PAGE_POSTS);
    (last?.nextElementSibling as HTMLElement | null)?.focus();
  });
  window.onbeforeprint = () => add(posts.length);
  return [
    element(
      "section",
      { id: "messages" },
      element("h2", {}, verified ? "Who said what" : "Messages before the problem"),
      list,
      more,
      element(
        "p",
        { class: "quiet legend" },
        "“Signed” means that a member's software gave the message this place in the conversation. “Stored” means that it confirmed keeping a copy.",
      ),
      verified
        ? null
        : element("p", { class: "stopped" }, "The check failed after this point. Do not rely on this file."),
    ),
  ];
}

/** Everything that a member wrote stands inside a frame, and nothing else does. */
function postView(
  { number, author, written, repliesTo, parts, marks, signers }: ReportedMessage,
  files: readonly ReportedFile[],
): HTMLElement {
  const words = parts.map(({ kind, text, value }) => {
    if (value !== undefined) return valueElement(value);
    return kind === "data" ? element("pre", {}, text) : element("p", { class: kind, dir: "auto" }, text);
  });
  return element(
    "li",
    { "data-testid": "post", tabindex: "-1", class: marks.length > 0 && "marked" },
    element("h3", {}, element("span", { class: "quiet" }, `${number}. `), author),
    repliesTo &&
      element(
        "div",
        { class: "replied quiet", "data-testid": "replied" },
        element("p", {}, `${repliesTo.title}:`),
        element("blockquote", {}, element("p", { dir: "auto" }, repliesTo.text)),
      ),
    element("blockquote", {}, ...words),
    ...files.map(({ number, status, text }) =>
      element(
        "p",
        { class: status === "matches" ? "quiet" : "warning", "data-file": status },
        `File ${number}: ${text}`,
      ),
    ),
    ...marks.map(({ text }) => element("p", { class: "warning", "data-testid": "mark" }, text)),
    element("p", { class: "signers quiet" }, [written, signers].filter(Boolean).join(" ")),
  );
}
