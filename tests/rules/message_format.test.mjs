// Which posts are a thread's message or one of its signals.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../target/client-package/dist/rules/content/context.js";
import { readContent } from "../../target/client-package/dist/rules/content/read.js";
import { parseStatement } from "../../target/client-package/dist/rules/content/statement.js";
import { hashFor, unsignedMessage } from "../support/unsigned_messages.mjs";

const HASH = hashFor("any");
const hashes = (length) => Array.from({ length }, (_, number) => hashFor(number));
const part = (conclave, fields) => ({ type: "data", value: { conclave, ...fields } });
const isMessage = (content) => readContent(content).message !== undefined;
const [TEXT, STATEMENT] = unsignedMessage("hi");

test("a message's body is all but its statement, which passes as no step of an approval", () => {
  const { statement } = STATEMENT.value;
  assert.partialDeepStrictEqual(readContent([TEXT, STATEMENT]), { text: "hi", message: statement });
  assert.deepEqual(readContent([TEXT, STATEMENT]).body, [TEXT]);
  assert.equal(parseStatement(statement), undefined);
});

test("a post with anything less or more is no message", () => {
  for (const content of [
    [STATEMENT],
    [STATEMENT, TEXT],
    withContext([TEXT, STATEMENT], { at: 1, after: null }),
    [{ ...TEXT, also: "the house" }, STATEMENT],
    [TEXT, part("message", { ...STATEMENT.value, also: "the house" })],
    [TEXT, part("message", { statement: { ...STATEMENT.value.statement, also: "the house" } })],
    [{ type: "data", value: JSON.parse("[".repeat(50) + "]".repeat(50)) }, STATEMENT],
  ])
    assert.equal(isMessage(content), false, JSON.stringify(content));
});

test("a body has at most 24 KiB", () => {
  const room = 24_576 - JSON.stringify([{ type: "text", text: "" }]).length;
  assert.deepEqual(
    [room, room + 1].map((length) => isMessage(unsignedMessage("x".repeat(length)))),
    [true, false],
  );
});

test("a payload has exactly its fields, each within its bounds", () => {
  assert.ok(isMessage(unsignedMessage("hi", { parents: hashes(32), had: 40, replyTo: HASH, mixed: true })));
  const { payload } = STATEMENT.value.statement;
  for (const fields of [
    ...Object.keys(payload).map((name) => ({ [name]: undefined })),
    ...[{ also: 1 }, { kind: "request" }, { version: 2 }, { at: "2026-10-21" }, { salt: "" }, { mixed: 0 }],
    ...[{ parents: hashes(33) }, { parents: [HASH, HASH] }, { parents: ["a"] }, { had: -1 }, { had: 0.5 }],
    ...[{ by: "user:kim" }, { replyTo: `pit_${HASH}` }, { body: "" }],
    { thread: { ...payload.thread, members: payload.thread.members.toReversed() } },
    { thread: { ...payload.thread, also: 1 } },
  ])
    assert.equal(isMessage(JSON.parse(JSON.stringify(unsignedMessage("hi", fields)))), false, Object.keys(fields)[0]);
});

test("a signal has exactly its fields, each within its bounds", () => {
  const transfer = { start: 1, end: 2, total: 2, since: 0 };
  const wrongTransfers = [{ start: 3 }, { total: 1 }, { since: -1 }].map((one) => ({
    transfer: { ...transfer, ...one },
  }));
  for (const [kind, right, wrong] of [
    ["want", { hashes: hashes(32) }, [{ hashes: hashes(33) }, { hashes: [HASH, HASH] }]],
    [
      "history",
      { messages: [[]], retired: [HASH], transfer },
      [{ messages: Array(33).fill([]) }, { messages: [1] }, ...wrongTransfers],
    ],
    [
      "confirmation",
      { heads: [HASH], digest: HASH, mixed: false, retired: [], since: 0, at: 1 },
      [{ heads: hashes(33) }, { digest: "" }, { since: -1 }, { at: "1" }],
    ],
  ]) {
    const fields = { thread: HASH, ...right };
    const signalOf = (changed, ...more) => readContent([part(kind, { ...fields, ...changed }), ...more]).signal;
    assert.deepEqual(signalOf({}), { kind, ...fields });
    assert.equal(signalOf({}, TEXT), undefined);
    for (const changed of [{ also: 1 }, ...Object.keys(fields).map((name) => ({ [name]: undefined })), ...wrong])
      assert.equal(signalOf(changed), undefined, `${kind} ${Object.keys(changed)}`);
  }
});
