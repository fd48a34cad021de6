// What one party repeats must not grow or stop a reader of statements. The endpoints here are stand-ins without a network.

import assert from "node:assert/strict";
import { test } from "node:test";
import { helloContent } from "./rules/format.ts";
import { StatementReader } from "./statement_reader.ts";
import { PostReader } from "../../../../web-client/ts/app/posts/reader.ts";
import { ConclaveError } from "../../../../web-client/ts/rules/errors.ts";
import { Log } from "../../../../web-client/ts/rules/log/log.ts";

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
