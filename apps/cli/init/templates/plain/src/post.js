// Renders one post. An export shows a post's parts, the post that it replies to, and its marks (notes and warnings), so
// the page must show them too.

import { splitIntoBlocks } from "@conclave/client";

/**
 * The text for each kind of mark (a note or warning on a post). Only the author knows which posts they had seen, so
 * none of these texts states it as fact.
 */
const MARKS = {
  "other-posts":
    "The sender reports having seen posts that could not be matched to the ones shown here. This may not be a reply to the posts above.",
  missing: "The sender reports having seen a post that is not here. This may not be a reply to the posts above.",
  crossed: "The sender may not have seen every post above when writing this.",
  overtaking: "The sender may be replying to a post below.",
  reordered: "The sender reports having seen posts in a different order.",
  unchecked: "This page cannot check which posts the sender had seen.",
  "no-context": "This may be a reply to an earlier post rather than the post above.",
  "stray-reply": "This is a reply to a post that does not appear above it.",
  spoofing: "This post contains characters or data that could be misleading. Read it carefully.",
};

function createElement(tag, className, ...children) {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children.filter(Boolean));
  return made;
}

/** Splits text into block elements, because a malicious text could take seconds to lay out in a single element. */
const renderBlocks = (text) => splitIntoBlocks(text).map((block) => createElement("span", "block", block));
const displayName = (agent) => agent.replace("agent:", "");
const timeText = (time) => new Date(time).toLocaleString([], { dateStyle: "short", timeStyle: "short" });

/**
 * Renders one part of a post. Text direction affects the order of words and numbers, so it must match the direction
 * used in an export.
 */
function renderPart({ kind, text }) {
  const made = createElement("div", kind, ...renderBlocks(text));
  made.setAttribute("dir", kind === "text" || kind === "quoted" ? "auto" : "ltr");
  return made;
}

function renderQuotation(quotation) {
  if (quotation === "not-shown") return createElement("small", "", "In reply to a post that is not shown");
  const { number, author, text, isShortened } = quotation;
  const title = `In reply to ${number ? `#${number}` : "an uncertified post"} by ${displayName(author)}${isShortened ? " (shortened)" : ""}`;
  return createElement("blockquote", "", createElement("small", "", title), renderPart({ kind: "quoted", text }));
}

/**
 * Renders the line that says who a post is waiting for. Every post briefly needs its sender to be online, so the style
 * sheet hides this line until the post is 1.5 seconds old.
 */
function renderWaitingFor({ mine, author, receivedAt, at }, members) {
  const awaited = members.filter(({ isAwaited }) => isAwaited).map(({ agent }) => displayName(agent));
  const others = awaited.length > 0 ? `Waiting for ${awaited.join(", ")}. ` : "";
  const own = `${others}You will need to be online again for this post to be certified. Keep this page open, or come back later on this device.`;
  const line = createElement("small", "wait", mine ? own : `Waiting for ${displayName(author)} to be online again.`);
  line.style.animationDelay = `${Math.min((receivedAt ?? at ?? 0) - Date.now(), 0)}ms`;
  return line;
}

/** Renders the buttons of a post that is held up in the outbox. All later posts wait until it is sent or removed. */
function renderOutboxButtons(row, { retryUnsent, removeUnsent }) {
  const button = (label, act) => Object.assign(createElement("button", "", label), { onclick: () => act(row) });
  return createElement("div", "", button("Try again", retryUnsent), " ", button("Remove", removeUnsent));
}

/**
 * Renders a row as a list item. Until a post is certified, a dishonest author can still change it, so show it but never
 * act on it.
 */
export function renderPost(row, isChanged, members = [], actions = {}) {
  const { author, mine, receivedAt, at, status, entry } = row;
  // `receivedAt` is the server's timestamp, whereas `at` is whatever date the sender claimed.
  const time = receivedAt ? timeText(receivedAt) : at && `${timeText(at)}${mine ? "" : " according to the sender"}`;
  const state = status === "certified" ? status : `${status}, not final`;
  return createElement(
    "li",
    `${mine ? "mine" : "theirs"} ${status}`,
    row.followsGap && createElement("mark", "", "Some posts above this one are not shown."),
    row.quotation && renderQuotation(row.quotation),
    ...row.parts.map(renderPart),
    ...row.marks.map(({ kind, isWarning }) => createElement(isWarning ? "mark" : "small", kind, MARKS[kind] ?? kind)),
    isChanged &&
      createElement("mark", "changed", "A different post was shown here earlier. Make sure you read this one."),
    row.isRetired &&
      createElement(
        "mark",
        "retired",
        "This came from a retired or suspended device. Someone else may have written it.",
      ),
    createElement(
      "small",
      "receipt",
      [displayName(author), time, entry && `#${entry.position + 1}`, state].filter(Boolean).join(" · "),
    ),
    row.error && createElement("mark", "error", row.error),
    row.error && row.outbox && renderOutboxButtons(row, actions),
    // After the device has been offline, the newest posts appear first, without a `receivedAt`. They may have been
    // certified long ago, so do not show them as waiting for anyone.
    row.needsAuthor && (mine || receivedAt !== undefined) && renderWaitingFor(row, members),
  );
}

/**
 * Returns a warning if the recipient is not registered, or if the user's next post would be flagged to its readers, for
 * example as written without seeing earlier posts. It is shown next to the message field, because the post concerned
 * may be far above.
 */
export function composerWarning({ changedRows, gap, unregistered }, hasUnseen) {
  if (unregistered.length > 0)
    return `${unregistered[0]} could not be found. Check the name, or open its window first.`;
  if (changedRows.length > 0)
    return "Some posts above have changed, so read them again. Your next post will carry a warning.";
  if (!gap)
    return hasUnseen
      ? "Scroll through the new posts before you post, or others will see that you had not read them."
      : "";
  const advice = gap === "unread" ? "Press “Show older posts” at the top" : "Wait for them";
  return `Some posts above are not shown yet. ${advice} before you post, or others will see that you had not read them all.`;
}
