// Which pages may read a user's history.

import assert from "node:assert/strict";
import { test } from "node:test";
import { originProblem } from "./origins.ts";

test("only the Worker's own pages and the listed ones may read a history", () => {
  const listed = "*, self, HTTPS://App.example:443, https://*.shop.example, localhost";
  for (const [url, origin, allowed, isServed] of [
    ["https://a.example", undefined, "", true],
    ["https://a.example", "https://a.example", "", true],
    ["http://a.example", "https://a.example", "", true],
    ["http://127.0.0.1:8787", "http://127.0.0.1:8787", "", true],
    ["http://rebound.example", "http://rebound.example", "", false],
    ["http://127.0.0.1:8787", "http://127.0.0.1:5173", "", false],
    ["https://a.example", "http://a.example", "", false],
    ["https://a.example", "null", listed, false],
    ["https://a.example", "https://evil.example", listed, false],
    ["https://a.example", "https://app.example", listed, true],
    ["https://a.example", "http://app.example", listed, false],
    ["https://a.example", "https://eu.shop.example", listed, true],
    ["https://a.example", "https://evilshop.example", listed, false],
    ["https://a.example", "http://localhost:5173", listed, true],
    ["https://a.example", "http://localhost.example", listed, false],
  ]) {
    const problem = originProblem(new URL(url), new Headers(origin && { origin }), allowed);
    assert.equal(problem === undefined, isServed, `${origin} at ${url}`);
  }
  for (const headers of [{ "sec-fetch-dest": "script" }, { "sec-fetch-dest": "empty", "sec-fetch-mode": "no-cors" }])
    assert.match(originProblem(new URL("https://a.example"), new Headers(headers), ""), /with `fetch`/);
});
