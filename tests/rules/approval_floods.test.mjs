// What one party repeats must not queue, grow or stop anything for the others. The endpoints here are stand-ins without a network.

import assert from "node:assert/strict";
import { test } from "node:test";
import { StatementReader } from "../../target/client-package/dist/app/approvals/statement_reader.js";
import { PostReader } from "../../target/client-package/dist/app/posts/reader.js";
import { checkAuthored } from "../../target/client-package/dist/app/receipt/statements.js";
import { helloContent } from "../../target/client-package/dist/rules/approvals/format.js";
import { ConclaveError } from "../../target/client-package/dist/rules/errors.js";
import { Log } from "../../target/client-package/dist/rules/log/log.js";
import { KeyedQueue } from "../../target/client-package/dist/rules/util/keyed_queue.js";
import { ask, registry, shop } from "../support/receipts.mjs";

const hello = (hash) => ({ address: "agent:ann", author: "agent:ann", hash, content: helloContent(0) });
const readerOf = (endpoint, take) =>
  new StatementReader(endpoint, new PostReader(endpoint), { includes: () => true, wants: () => true, take });

test("all who join a job while it runs share one more run", async () => {
  const queues = new KeyedQueue();
  const begun = Promise.withResolvers();
  const mayEnd = Promise.withResolvers();
  let runs = 0;
  const job = () => ((runs += 1), begun.resolve(), mayEnd.promise);
  const first = queues.join("ann", job);
  await begun.promise;
  const later = Array.from({ length: 100 }, () => queues.join("ann", job));
  mayEnd.resolve();
  await Promise.all([first, ...later]);
  assert.equal(runs, 2);
});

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

test("a card under an unknown key causes a lookup only if it names the post's author", async () => {
  const lookups = [];
  const endpoint = {
    registryKey: async () => registry.key,
    signatures: { isSigned: () => false },
    isRegistered: async (agent) => void lookups.push(agent),
  };
  for (const author of ["agent:liar", shop.address])
    assert.equal(await checkAuthored(endpoint, ask(), author), undefined);
  assert.deepEqual(lookups, [shop.address]);
});
