// Tests which browser APIs a bare endpoint calls when it receives a post. Decision 0017 explains why each call is
// needed.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";

/** Wraps several browser APIs so that each call is recorded by name in `self.calls`. Runs in a page or a worker. */
function listCalls() {
  self.calls = [];
  const wrap = (owner, method, nameOf) => {
    const original = owner[method];
    owner[method] = function (...args) {
      self.calls.push(nameOf(...args));
      return original.apply(this, args);
    };
  };
  wrap(BroadcastChannel.prototype, "postMessage", () => "broadcast");
  wrap(MessagePort.prototype, "postMessage", () => "port");
  wrap(IDBDatabase.prototype, "transaction", (_, mode) => mode);
  wrap(LockManager.prototype, "request", () => "lock");
  wrap(self, "fetch", () => "fetch");
}

describe("the cost of an incoming post", () => {
  const suite = inBrowser({ shards: 1 });
  const { tabs, listen, holds, send } = tabHelpers(suite);
  const program = programOpener(suite);

  test("receiving a post uses write transactions and port messages, but no broadcast, lock or fetch", async () => {
    const author = await program("author");
    const [page] = await tabs(1, "reader");
    await listen(page);
    await send(page, "agent:author", "hello");
    const scopes = [page, ...page.workers()];
    for (const scope of scopes) await scope.evaluate(listCalls);
    const texts = ["one", "two", "three"];
    for (const text of texts) await author.send("agent:reader", text);
    await holds(page, texts);
    const calls = await Promise.all(scopes.map((scope) => scope.evaluate(() => self.calls)));
    assert.deepEqual(new Set(calls.flat()), new Set(["port", "readwrite"]));
  });
});
