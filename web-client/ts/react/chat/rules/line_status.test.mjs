// The word that a line of the list has in place of its time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lineStatusOf } from "./line_status.ts";

test("an unsent post comes first, with a word of its own, because the line shows another post", () => {
  assert.equal(lineStatusOf({ isEnded: true }, { hasFailed: true, isEarlier: true, needsYou: true }), "hasUnsent");
});
