// What one party repeats must not grow or stop a reader of statements. The endpoints here are stand-ins without a network.

import assert from "node:assert/strict";
import { test } from "node:test";
import { helloContent } from "../../../../target/approvals-package/dist/statements/rules/format.js";
import { StatementReader } from "../../../../target/approvals-package/dist/statements/statement_reader.js";
import { PostReader } from "../../../../target/client-package/dist/app/posts/reader.js";
import { ConclaveError } from "../../../../target/client-package/dist/rules/errors.js";
import { Log } from "../../../../target/client-package/dist/rules/log/log.js";

const hello = (hash) => ({ address: "agent:ann", author: "agent:ann", hash, content: helloContent(0) });
const readerOf = (endpoint, take) =>
  new StatementReader(endpoint, new PostReader(endpoint), { includes: () => true, wants: () => true, take });

test("a reader goes on acknowledging after somebody else has come first", async () => {
  const acknowledged = [];
  async function* inbox() {
    yield { message: hello("a"), acknowledge: () => Promise.reject(new ConclaveError("not-found", "it is gone")) };
    yield { message: hello("b"), acknowledge: async () => acknowledged.push("b") };
  }
  await readerOf({ inbox, log: new Log({}), state: { connection: {} } }, async () => undefined).acknowledge(
    new AbortController().signal,
  );
  assert.deepEqual(acknowledged, ["b"]);
});

test("a reader forgets the oldest of the notices that are never certified", async () => {
  const taken = [];
  const reader = readerOf({}, async ({ hash }) => void taken.push(hash));
  for (let index = 0; index < 5_000; index++) await reader.take(hello(`${index}`), false);
  for (const hash of ["4999", "0"]) await reader.take(hello(hash), false);
  assert.deepEqual(taken.slice(5_000), ["0"]);
});
