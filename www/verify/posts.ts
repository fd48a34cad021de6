/** Lists who said what, who signed it and who stored it. */
import type { ExportVerification, HistoryEntry } from "@conclave/client";
import { namesText } from "@conclave/client/report";
import { element } from "../shared/dom.js";
import { untrusted } from "./untrusted.js";

/** How many posts are added at a time, so that a long history does not freeze the page. */
const PAGE_POSTS = 50;

export function postsView(result: ExportVerification | undefined): HTMLElement[] {
  window.onbeforeprint = null;
  if (result === undefined || result.posts.length === 0) return [];
  const { posts, verified } = result;
  const list = element("ol", { class: "posts" });
  const more = element("button", { type: "button", class: "screen" });
  const add = (count: number): void => {
    const from = list.childElementCount;
    for (const post of posts.slice(from, from + count)) list.append(postView(post));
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
      element(
        "p",
        { class: "quiet" },
        "“Signed” means that a member's software gave the message this place in the conversation. “Stored” means that it confirmed keeping a copy.",
      ),
      list,
      more,
      verified
        ? null
        : element("p", { class: "stopped" }, "The check failed after this point. Do not rely on this file."),
    ),
  ];
}

function postView({ position, author, content, actionSigners, durabilitySigners }: HistoryEntry): HTMLElement {
  const parts = content.map((part) =>
    part.type === "text"
      ? element("p", { dir: "auto" }, untrusted(part.text))
      : element("pre", {}, untrusted(JSON.stringify(part.value))),
  );
  return element(
    "li",
    { "data-testid": "post", tabindex: "-1" },
    element("h3", {}, element("span", { class: "quiet" }, `${position + 1}. `), namesText([{ agent: author }])),
    element("blockquote", {}, ...parts),
    element(
      "p",
      { class: "signers quiet" },
      `Signed by ${namesText(actionSigners)}. Stored by ${namesText(durabilitySigners)}.`,
    ),
  );
}
