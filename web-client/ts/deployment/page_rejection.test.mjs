// Tests which failures of `Endpoint.open` are explained as a rejection of the page, and with which advice.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ConclaveError } from "../rules/errors.ts";
import { findPageRejection } from "./page_rejection.ts";

const LOCAL = "http://127.0.0.1:8787";
const PUBLIC = "https://chat.example.org";
const ORIGIN = new ConclaveError("unauthenticated", "the origin of this page is not in CONCLAVE_ALLOWED_ORIGINS");
const ANONYMOUS = new ConclaveError(
  "network-unavailable",
  "unavailable: CONCLAVE_ALLOW_ANONYMOUS: credentials are off",
);

test("a local backend that rejects its own page is explained by wrangler's `routes`", () => {
  for (const cause of [ORIGIN, ANONYMOUS]) {
    const error = findPageRejection(cause, `${LOCAL}/conclave`, LOCAL);
    assert.deepEqual([error.code, error.retryable], ["permission-denied", false]);
    assert.match(error.message, /--no-infer-origin-from-routes/);
  }
});

test("any other rejected origin is explained by the list of allowed origins", () => {
  for (const [url, page] of [
    [LOCAL, "http://127.0.0.1:5173"],
    [PUBLIC, PUBLIC],
    [PUBLIC, LOCAL],
  ]) {
    assert.match(findPageRejection(ORIGIN, url, page).message, /Add the page's origin to CONCLAVE_ALLOWED_ORIGINS/);
    assert.equal(findPageRejection(ANONYMOUS, url, page), undefined);
  }
});

test("other failures are left as they are", () => {
  for (const thrown of [new ConclaveError("unauthenticated", "not logged in"), new Error(ORIGIN.message), null])
    assert.equal(findPageRejection(thrown, LOCAL, LOCAL), undefined);
});
