// Draws one row. An export shows a post's parts, the post that it answers, and its marks. So the page must too.

import { textBlocks } from "@conclave/client";

/** What an author had seen is only that author's word, so no mark states it as a fact. */
const MARKS = {
  "other-posts": "The sender reports having seen other posts than those above, or more than a post can list.",
  missing: "The sender reports having seen a post that is not here.",
  crossed: "The sender may not have seen every post above.",
  overtaking: "This may answer a post below.",
  reordered: "The sender reports having seen posts in another order.",
  unchecked: "This page cannot check which posts the sender had seen.",
  "no-context": "This may answer an earlier post than the one above.",
  "stray-reply": "This answers a post that is not above it.",
  disguise: "This has characters or parts that could mislead. Read it with care.",
};

/** Honest conversations get these marks every day, so they are not highlighted. */
const NOTES = ["crossed", "overtaking", "reordered", "no-context"];

function make(tag, className, ...children) {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children.filter(Boolean));
  return made;
}

/** In one element, a hostile text would take seconds to lay out. */
const blocksOf = (text) => textBlocks(text).map((block) => make("span", "block", block));
const nameOf = (agent) => agent.replace("agent:", "");
const timeText = (time) => new Date(time).toLocaleString([], { dateStyle: "short", timeStyle: "short" });

/** The direction decides the order of words and numbers, so it must be the one that an export has. */
function part({ kind, text }) {
  const made = make("div", kind, ...blocksOf(text));
  made.setAttribute("dir", kind === "text" || kind === "quoted" ? "auto" : "ltr");
  return made;
}

function quote(quotation) {
  if (quotation === "not-shown") return make("small", "", "In reply to a post that is not shown");
  const { number, author, text, isShortened } = quotation;
  const title = `In reply to ${number ? `#${number}` : "a post"} of ${nameOf(author)}${isShortened ? ", shortened here" : ""}`;
  return make("blockquote", "", make("small", "", title), part({ kind: "quoted", text }));
}

/** Every post needs its sender for a moment. So the style sheet hides this line until the post is 1.5 seconds old. */
function waitLine({ mine, author, receivedAt, at }, members) {
  const awaited = members.filter(({ isAwaited }) => isAwaited).map(({ agent }) => nameOf(agent));
  const others = awaited.length > 0 ? `Waiting for ${awaited.join(", ")}. ` : "";
  const own = `${others}This needs you online again. Keep this page open, or come back later.`;
  const line = make("small", "wait", mine ? own : `Waiting for ${nameOf(author)} to be online again.`);
  line.style.animationDelay = `${Math.min((receivedAt ?? at ?? 0) - Date.now(), 0)}ms`;
  return line;
}

/** Until a post is certified, a dishonest author can still change it. Show it, but never act on it. */
export function postItem(row, isChanged, members = []) {
  const { author, mine, receivedAt, at, status, entry } = row;
  // `receivedAt` is the server's time. `at` is whatever date the sender gave.
  const time = receivedAt ? timeText(receivedAt) : at && `${timeText(at)}${mine ? "" : ", by the sender's word"}`;
  const state = status === "certified" ? status : `${status}, not final`;
  return make(
    "li",
    `${mine ? "mine" : "theirs"} ${status}`,
    row.followsGap && make("mark", "", "Some posts above this one are not shown."),
    row.quotation && quote(row.quotation),
    ...row.parts.map(part),
    ...row.marks.map(({ kind }) => make(NOTES.includes(kind) ? "small" : "mark", kind, MARKS[kind] ?? kind)),
    isChanged && make("mark", "changed", "Another post stood here before. Read this one again."),
    row.isRetired && make("mark", "retired", "This came from a retired or suspended device."),
    make(
      "small",
      "receipt",
      [nameOf(author), time, entry && `#${entry.position + 1}`, state].filter(Boolean).join(" · "),
    ),
    // After an absence, the newest posts show first and have no time yet. They may have been certified long ago.
    row.needsAuthor && (mine || receivedAt !== undefined) && waitLine(row, members),
  );
}

/** Why her next post would get a mark. This stands at the message field, because the row may be far above it. */
export function warningOf({ changedRows, gap, unregistered }, hasUnseen) {
  if (unregistered.length > 0) return `There is no ${unregistered[0]} yet. Check the name, or open its window first.`;
  if (changedRows.length > 0) return "Posts above have changed. Read them again. Your next post will be marked.";
  if (!gap) return hasUnseen ? "Scroll through the new posts before you write, or your post will be marked." : "";
  const advice = gap === "unread" ? "Press “Show older posts” at the top" : "Wait for them";
  return `Some posts above are not shown. ${advice} before you write, or your post will be marked.`;
}
