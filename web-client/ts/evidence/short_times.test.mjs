// Tests the wording of the times on a report's first page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../rules/content/post_context.ts";
import { messageTimesText, withoutTimeZone } from "./short_times.ts";

function timesOf(dated, signedBefore) {
  const hello = [{ type: "text", text: "Hello" }];
  const content = dated ? withContext(hello, { at: Date.parse(dated), after: null }) : hello;
  return messageTimesText({ signaturesValid: true, posts: [{ content }], coverage: [{ signedBefore }] }, 0);
}

test("a message shows whichever of its two times the file has, and repeats the day only if it differs", () => {
  const noon = "2026-10-21T12:00:00Z";
  assert.deepEqual(
    [
      timesOf(noon, "2026-10-21T12:00:02Z"),
      timesOf(noon, "2027-10-21T12:00:02Z"),
      timesOf(noon, undefined),
      timesOf(undefined, noon),
      timesOf(undefined, undefined),
    ],
    [
      "Dated 21 October 2026, 12:00:00, signed no later than 12:00:02",
      "Dated 21 October 2026, 12:00:00, signed no later than 21 October 2027, 12:00:02",
      "Dated 21 October 2026, 12:00:00",
      "Signed no later than 21 October 2026, 12:00:00",
      "",
    ],
  );
});

test("withoutTimeZone() leaves user ids unchanged", () => {
  const users = String.raw`user "a\" 12:00:00 UTC" and UTC@example.org`;
  assert.equal(withoutTimeZone(`${users} left at 12:00:00 UTC.`), `${users} left at 12:00:00.`);
});
