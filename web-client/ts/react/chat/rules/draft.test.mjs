// Tests that a piece of text is always in exactly one place: the field, the submissions or the store.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { withContext } from "../../../rules/content/post_context.ts";
import { encodeContent } from "../../../rules/content/encode.ts";
import { Draft } from "./draft.ts";

const FAILED = { error: new Error("offline") };
const typed = (text, seen = []) => new Draft().edit({ text }, seen);

test("no sequence of typing, sending and failing loses or duplicates text or files", () => {
  const step = fc.tuple(fc.constantFrom("type", "attach", "submit", "fail", "store"), fc.nat(3));
  return fc.assert(
    fc.property(fc.array(step, { size: "medium" }), (steps) => {
      let draft = new Draft();
      const written = [];
      const stored = [];
      /** The `send` calls still in flight. */
      const calls = [];
      const start = (next) => next && ((draft = next.draft), calls.push(next.post));
      for (const [at, [action, choice]] of steps.entries()) {
        if (action === "type" || action === "attach") written.push(`w${at}`);
        if (action === "type") draft = draft.edit({ text: `${draft.text} w${at}` }, []);
        if (action === "attach") draft = draft.edit({ files: [...draft.files, { name: `w${at}` }] }, []);
        if (action === "submit") start(draft.submit([]));
        const [ended] = action === "fail" || action === "store" ? calls.splice(choice, 1) : [];
        if (ended) draft = action === "fail" ? draft.withdraw(ended.id, FAILED) : draft.finish(ended.id);
        if (ended && action === "store") stored.push(ended);
      }
      const places = [draft, ...calls, ...stored];
      const found = places.flatMap(({ text, files }) => [
        ...(text.match(/w\d+/g) ?? []),
        ...files.map(({ name }) => name),
      ]);
      assert.deepEqual(found.sort(), written.sort());
    }),
  );
});

test("a failed post goes back in front of the field's text, and the next change clears its failure", () => {
  const { draft, post } = typed("first").submit([]);
  const failed = draft.edit({ text: "second" }, []).withdraw(post.id, FAILED);
  assert.deepEqual([failed.text, failed.failure], ["first\nsecond", FAILED]);
  assert.equal(failed.edit({ text: "first" }, []).failure, undefined);
});

test("a submission is part of the saved draft until it is stored", () => {
  const { draft, post } = typed("first").submit([]);
  const next = draft.edit({ text: "second" }, []);
  assert.equal(next.savedDraft.text, "first\nsecond");
  assert.equal(next.update(post.id, { isStored: true }).savedDraft.text, "second");
  assert.equal(draft.prepend({ text: "earlier", reachedUpTo: next.savedDraft.reachedUpTo }).text, "earlier");
});

test("a draft merged from several restored posts keeps the earliest of their contexts", () => {
  const rows = [0, 1].map((position) => ({ entry: { position, hash: `offer ${position}` } }));
  const first = typed("Yes", rows.slice(0, 1)).submit([]);
  const second = first.draft.edit({ text: "Hello?" }, rows).submit([]);
  for (const joined of [
    second.draft.withdraw(0, FAILED).withdraw(1, FAILED),
    second.draft.withdraw(1, FAILED).withdraw(0, FAILED),
  ]) {
    assert.deepEqual(joined.submit(rows).post.shown, rows.slice(0, 1));
    assert.equal(joined.savedDraft.reachedUpTo.hash, "offer 0");
  }
});

test("a post's context is the rows that were shown at its first keystroke", () => {
  const begun = typed("Ye", ["question"]);
  assert.deepEqual(begun.edit({ text: "Yes" }, ["question", "invoice"]).submit([]).post.shown, ["question"]);
  const again = begun.edit({ text: "" }, []).edit({ text: "No" }, ["question", "invoice"]);
  assert.deepEqual(again.submit([]).post.shown, ["question", "invoice"]);
});

test("a draft's context is not captured by a leading space or by typing while the view loads", () => {
  const afterSpace = typed(" ").edit({ text: " Yes" }, ["question"]);
  const whileLoading = new Draft().edit({ text: "Yes" }, undefined);
  for (const draft of [afterSpace, whileLoading]) assert.deepEqual(draft.submit(["question"]).post.shown, ["question"]);
});

test("a blank draft is not submitted, and the longest submittable draft fits the post size limit", () => {
  assert.equal(typed(" \n").submit([]), undefined);
  const hashes = Array.from({ length: 66 }, (_, index) => `pit_${String(index).padStart(43, "0")}`);
  const [after, replyTo, first, ...meanwhile] = hashes;
  // This is the media type sent for a file that has none.
  const fields = { conclave: "file", type: "application/octet-stream", size: 26_214_400, key: "A".repeat(43) };
  const partOf = ({ name }) => ({
    type: "data",
    value: { ...fields, name, sha256: "0".repeat(64), digest: "0".repeat(64) },
  });
  for (const [count, lengthMin] of [
    [0, 29_000],
    [20, 22_000],
  ]) {
    const files = Array.from({ length: count }, () => new File([], "Übersicht.pdf"));
    let length = 29_300;
    while (!typed("x".repeat(length)).edit({ files }, []).canSubmit) length -= 1;
    assert.ok(length > lengthMin && length < 29_300);
    const body = [{ type: "text", text: "x".repeat(length) }, ...files.map(partOf)];
    const post = withContext(body, { at: Date.now(), after, announced: [first], meanwhile, replyTo });
    assert.ok(encodeContent(post).length <= 32_768);
  }
});

test("a chat card's reply cannot be sent twice and leaves the draft text unchanged", () => {
  const reply = { to: { hash: "offer" }, body: "Yes" };
  const { draft, post } = typed("But", ["older"]).reply(reply, "Yes", ["older", "offer"]);
  assert.deepEqual(post.shown, ["older", "offer"]);
  assert.equal(draft.reply(reply, "Yes", []), undefined);
  assert.partialDeepStrictEqual(draft.submit([]).post, { text: "But", shown: ["older"] });
  assert.equal(draft.savedDraft.text, "But");
  assert.equal(draft.withdraw(post.id, FAILED).reply(reply, "Yes", []).draft.text, "But");
});

test("a reply from one card does not block a reply from another", () => {
  const { draft } = new Draft().reply({ to: { hash: "offer" }, body: "Yes" }, "Yes", []);
  assert.equal(draft.hasRepliedTo({ hash: "another offer" }), false);
});

test("restoring saved text keeps the attached files", () => {
  const files = [{ name: "a.jpg" }];
  assert.deepEqual(new Draft().edit({ files }, []).restore({ text: "saved" }).files, files);
});

/** Attaches a photo to `draft`, with the author's choice about its location. */
const withPhoto = (draft, location) => draft.edit({ files: [{ name: "a.jpg" }], location }, []);

for (const [situation, failedChoice, edit, keeps] of [
  ["that was chosen and no other file is attached", "keep", (draft) => draft, true],
  ["that was chosen for the attached file too", "keep", (draft) => withPhoto(draft, "keep"), true],
  ["that was not chosen for the attached file", "keep", (draft) => withPhoto(draft), false],
  ["that was chosen only for the attached file", undefined, (draft) => withPhoto(draft, "keep"), false],
])
  test(`taking back a failed photo ${keeps ? "keeps" : "does not keep"} the location if ${situation}`, () => {
    const { draft, post } = withPhoto(new Draft(), failedChoice).submit([]);
    assert.equal(edit(draft).withdraw(post.id, FAILED).keepsLocation, keeps);
  });

test("if two merged texts follow the same certified post, the one that saw fewer rows sets the context", () => {
  const fewer = [{ hash: "offer" }];
  const more = [...fewer, { hash: "correction" }];
  for (const [first, second] of [
    [fewer, more],
    [more, fewer],
  ]) {
    const { draft, post } = typed("Yes", first).submit([]);
    const merged = draft.edit({ text: "Hello?" }, second).withdraw(post.id, FAILED);
    assert.deepEqual(merged.submit([]).post.shown, fewer);
  }
});
