// Tests when a browser's push subscription is kept, replaced or cancelled.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decideSubscriptionAction } from "./push_subscription.ts";

const USUAL = { stored: "own", current: "own", isGone: false, isRetired: false, isServed: true };

for (const [what, facts, step] of [
  ["a subscription that matches the store is kept", {}, "keep"],
  ["one that the push service has ended is replaced", { current: undefined }, "replace"],
  ["one that the push service or another agent has made is replaced", { current: "other" }, "replace"],
  ["one that the deployment has dropped is replaced", { isGone: true }, "replace"],
  ["a retired device ends its subscription", { isRetired: true, isServed: false }, "end"],
  ["a retired device makes no new one", { isRetired: true, current: undefined }, "keep"],
  ["a user without push ends the subscription of the user before", { stored: undefined }, "end"],
  ["an agent that the service worker does not open leaves it alone", { stored: undefined, isServed: false }, "keep"],
  ["an agent without push makes none", { stored: undefined, current: undefined }, "keep"],
])
  test(what, () => assert.equal(decideSubscriptionAction({ ...USUAL, ...facts }), step));
