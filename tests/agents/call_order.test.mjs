// Tests that posts are ordered by when the sending function was called, not by when it finished preparing the post.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Machine, texts } from "../support/machine.mjs";
import { until } from "../support/until.mjs";

const machine = new Machine();
before(() => machine.start());
after(() => machine.stop());

test("unawaited `send` and `sendOnce` calls are certified in call order, even on an attached endpoint", async () => {
  const open = (name) => Endpoint.open({ url: machine.url, name, store: machine.file(`${name}.db`) });
  await using bob = await open("bob");
  await using owner = await open("alice");
  await using attached = await open("alice");
  const stop = new AbortController();
  const { signal } = stop;
  const expected = [];
  const next = () => String(expected.push(String(expected.length + 1)));
  for (const alice of [owner, attached]) {
    const calls = [1, 2].flatMap(() => [
      alice.send(bob.address, next(), { signal }),
      alice.sendOnce(bob.address, `key ${expected.length}`, next(), { signal }),
    ]);
    void Promise.allSettled(calls);
    await until("the posts", async () => (await alice.conversations())[0]?.posts === expected.length);
  }
  stop.abort();
  assert.deepEqual(await texts(owner, bob.address), expected);
});
