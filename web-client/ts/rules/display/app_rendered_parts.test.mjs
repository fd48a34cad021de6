// Tests which parts of a post are passed to the app's own callbacks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { filePart } from "../../../../tests/support/hostile_texts.mjs";
import { withContext } from "../content/post_context.ts";
import { renderableData, renderableText, textWithDescriptions } from "./app_rendered_parts.ts";
import { buildPostDisplay } from "./display.ts";
import { Transcript } from "./transcript.ts";

const text = (text) => ({ type: "text", text });
const data = (value) => ({ type: "data", value });

function postOf(content) {
  const transcript = new Transcript().update([{ author: "agent:ben", hash: "pit_1", content }]);
  return { content, ...buildPostDisplay(transcript, 0, () => "active") };
}

/** Returns what the app may render of each of a post's parts. */
const renderable = (post) => post.content.map((_, index) => renderableData(post, index) ?? renderableText(post, index));

test("the app renders a post's text and data, but neither its files nor its context", () => {
  const content = withContext([text("Offer"), data({ price: 5 }), filePart("a.txt")], { at: 0, after: null });
  assert.deepEqual(renderable(postOf(content)), ["Offer", { price: 5 }, undefined, undefined]);
});

test("the app renders no part of a post that has a spoofing warning", () => {
  const post = postOf([text("Offer"), data({ price: 5 }), text("Pay \u202e001")]);
  assert.deepEqual(renderable(post), [undefined, undefined, undefined]);
});

test("the app still renders a post that has a warning about its order", () => {
  const post = { ...postOf([text("Offer"), data(5)]), marks: [{ kind: "missing", isWarning: true }] };
  assert.deepEqual(renderable(post), ["Offer", 5]);
});

test("the app renders only the first 12 parts of a post", () => {
  for (const part of [text("a"), data("a")])
    assert.deepEqual(renderable(postOf(Array(13).fill(part))), [...Array(12).fill("a"), undefined]);
});

test("the app's description replaces a data part, and has its hidden characters marked", () => {
  const content = [text("Offer"), data({ item: "tea\u202e" }), data({ price: 5 })];
  const describe = ({ item }) => item && `One ${item}`;
  assert.equal(textWithDescriptions({ content }, describe), 'Offer\nOne tea⟨U+202E⟩\n{"price":5}');
});
