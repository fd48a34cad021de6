// Tests how an error from the platform or a library is described without revealing secrets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { describeError } from "./foreign_error.js";

test("describeError() hides the given secrets, but skips unset and empty ones", () => {
  const error = new Error("rejected correct-horse-battery");
  assert.equal(describeError(error, [undefined, "", "correct-horse-battery"]), "rejected [hidden]");
});

test("describeError() truncates a long message", () => {
  assert.match(describeError(new Error("x".repeat(100_000))), /^x{1,1000}…$/);
});

test("describeError() reports the innermost cause that has a message", () => {
  const cause = new Error("the disk is gone", { cause: new Error("") });
  assert.equal(describeError(new Error("write failed", { cause })), "the disk is gone");
});

test("describeError() terminates on an error that is its own cause", () => {
  const error = new Error("circular");
  error.cause = error;
  assert.equal(describeError(error), "circular");
});
