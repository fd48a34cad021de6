// Tests that a mistake in an options object is rejected rather than ignored.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createOptionCheck } from "./options.ts";

const check = createOptionCheck({ credential: true, signal: true });

test("options can be omitted, and any option can be undefined", () => {
  for (const options of [undefined, { unknown: undefined }, { signal: null }, { signal: AbortSignal.abort() }])
    assert.doesNotThrow(() => check(options));
});

test("a signal or a promise in place of the options is rejected", () => {
  for (const options of [AbortSignal.abort(), Promise.resolve({})])
    assert.throws(() => check(options), /the options must be an object/);
});

test("an AbortController in place of its signal is rejected", () => {
  assert.throws(() => check({ signal: new AbortController() }), /`signal` is not an AbortSignal/);
});

test("an unknown option is rejected with a suggestion, but without its value", () => {
  assert.throws(() => check({ token: "secret" }), { message: "unknown option `token`; did you mean `credential`?" });
  assert.throws(() => check({ url: "secret" }), {
    message: "unknown option `url`; the options are: credential, signal",
  });
});
