// Tests when a browser's push subscription is kept, replaced or cancelled.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decideSubscriptionAction } from "./push_subscription.ts";

const USUAL = { stored: "own", current: "own", isGone: false, isRetired: false, isServed: true };

for (const [what, facts, step] of [
  ["a subscription that matches the stored URL is kept", {}, "keep"],
  ["a subscription that the push service has cancelled is replaced", { current: undefined }, "replace"],
  ["a subscription that differs from the stored URL is replaced", { current: "other" }, "replace"],
  ["a subscription that the deployment has dropped is replaced", { isGone: true }, "replace"],
  ["a retired device cancels its subscription", { isRetired: true, isServed: false }, "end"],
  ["a retired device does not resubscribe", { isRetired: true, current: undefined }, "keep"],
  ["a user with push disabled cancels the previous user's subscription", { stored: undefined }, "end"],
  [
    "an agent that the service worker does not open never cancels another agent's subscription",
    { stored: undefined, isServed: false },
    "keep",
  ],
  ["an agent with push disabled does not subscribe", { stored: undefined, current: undefined }, "keep"],
])
  test(what, () => assert.equal(decideSubscriptionAction({ ...USUAL, ...facts }), step));
