// Tests who a post is attributed to, and whether its device passes the check.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAuthor } from "./author_check.ts";

const AUTHOR = "agent:laptop";
const DANA = "user:dana";
const device = (state, isAccepted = true) => ({ kind: "device", user: DANA, device: { state, isAccepted } });

test("checkAuthor() flags devices that are retired or not yet accepted", () => {
  for (const [author, from, check] of [
    [device("active"), DANA, "ok"],
    [device("idle"), DANA, "ok"],
    [device("retired"), DANA, "retired"],
    [device("retired", false), DANA, "retired"],
    [device("active", false), DANA, "unaccepted"],
    [{ kind: "device", user: DANA, device: undefined }, DANA, "unaccepted"],
    [{ kind: "cleared", user: DANA }, DANA, "ok"],
    [{ kind: "unknown", requiresAcceptance: false }, AUTHOR, "ok"],
    [{ kind: "unknown", requiresAcceptance: true }, AUTHOR, "unaccepted"],
  ])
    assert.deepEqual(checkAuthor({ author: AUTHOR }, author), { from, device: check });
});
