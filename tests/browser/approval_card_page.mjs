// The page of approval_card.test.mjs. It draws a request without a backend, and reads back what is really on the screen.

import { createElement, StrictMode } from "react";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";
import { functionsOf, shownOf } from "../../target/approvals-package/dist/deciding/approval.js";
import { ApprovalCard } from "../../target/approvals-package/dist/react.js";

const root = createRoot(document.querySelector("main"));
const REQUEST = {
  by: "agent:shop",
  to: ["user:dana@example.org"],
  need: 1,
  key: "order-7",
  text: "Run it?",
  input: null,
  editable: null,
  files: [],
  at: "2026-12-01T10:00:00Z",
  expiresAt: "2026-12-08T10:00:00Z",
};

/** Shows a request with these `fields`. `window.choices` collects what the device would sign. */
window.show = (fields, state = {}, props = {}) => {
  const payload = { ...REQUEST, ...fields };
  const delivered = { request: { hash: JSON.stringify(fields), statement: { payload } }, files: payload.files };
  const endpoint = { download: () => Promise.reject(new Error("the file is gone")) };
  window.choices = [];
  const request = {
    ...shownOf(endpoint, { asker: payload.by, delivered, endings: [] }),
    ...functionsOf(payload, { decide: async (choice) => window.choices.push(choice), receipt: async () => new Blob() }),
    status: "open",
    isKnown: true,
    isReady: true,
    ...state,
  };
  flushSync(() => root.render(createElement(StrictMode, {}, createElement(ApprovalCard, { request, ...props }))));
};

/** Whether a range takes up room, and is neither clipped nor covered. Only the window may scroll, and only up and down. */
function isOnScreen(range) {
  const element = range.startContainer.parentElement;
  const boxOf = () => [...range.getClientRects()].find(({ width, height }) => width >= 1 && height >= 8);
  if (boxOf() === undefined || !element.checkVisibility({ opacityProperty: true })) return false;
  if (boxOf().top < 0 || boxOf().bottom > innerHeight) scrollBy(0, boxOf().top);
  const { x, y, width, height } = boxOf();
  return document.elementFromPoint(x + width / 2, y + height / 2) === element;
}

function visibleIn(node) {
  if (node.nodeType !== Node.TEXT_NODE) return [...node.childNodes].map(visibleIn).join("");
  const range = new Range();
  const graphemes = [...new Intl.Segmenter().segment(node.data)].filter(({ index, segment }) => {
    range.setStart(node, index);
    range.setEnd(node, index + segment.length);
    return isOnScreen(range);
  });
  // Some characters have a box but no ink, and nobody can count a tower of accents.
  return graphemes.map(({ segment }) => segment.replace(/[\p{DI}\p{Cc}]|(?<=\p{Mn}{3})\p{Mn}+/gu, "")).join("");
}

/** Returns a text's marks, and what stands between them. A piece is a mark only if it has a frame. */
function piecesIn({ childNodes }) {
  const pieces = [];
  for (const node of childNodes) {
    const isMark = node instanceof Element && getComputedStyle(node).borderTopStyle === "solid";
    if (isMark || pieces.at(-1)?.isMark !== false) pieces.push({ text: "", isMark });
    pieces.at(-1).text += visibleIn(node);
  }
  // Nobody can count spaces, or see one at an end.
  return pieces.map(({ text, isMark }) => ({ text: text.replace(/ +/g, " ").replace(/^ | $/g, ""), isMark }));
}

/** Returns the visible pieces of each text under `selector`. */
window.readScreen = (selector) => [...document.querySelectorAll(`:is(${selector}) .conclave-text`)].map(piecesIn);
