import assert from "node:assert/strict";
import { test } from "node:test";
import { parseIds, findClaims } from "./claims.mjs";

/**
 * @param {string} file
 * @param {string} text
 */
const claimsOf = (file, text) => findClaims(file, text).claims.map(({ id, place, test }) => `${id} ${place} ${test}`);

test("parseIds() extracts requirement ids from prose and ignores malformed ones", () => {
  assert.deepEqual(parseIds("// API-222, CONV-A01: retried (see API-224)."), ["API-222", "CONV-A01", "API-224"]);
  assert.deepEqual(parseIds("API-22 CONV-1 CONV-a01 XAPI-222 API-2222 CONV-A1"), []);
});

test("parseIds() expands ranges of ids and ignores invalid ranges", () => {
  assert.deepEqual(parseIds("CONV-D01..D03"), ["CONV-D01", "CONV-D02", "CONV-D03"]);
  assert.deepEqual(parseIds("CONV-D01..CONV-D02, API-220..221"), ["CONV-D01", "CONV-D02", "API-220", "API-221"]);
  assert.deepEqual(parseIds("CONV-D09..11"), ["CONV-D09", "CONV-D10", "CONV-D11"]);
  assert.deepEqual(parseIds("CONV-D03..D01 CONV-D01..E02 API-220..CONV-D01 API-220..x"), []);
});

test("findClaims() does not report ids in a wrapped parenthesis as a dangling claim", () => {
  assert.deepEqual(findClaims("a.rs", "/// Never truncates\n/// (API-282,\n/// API-283).\nfn send() {}").dangling, []);
});

test("findClaims() attributes requirement ids in a comment to the Rust test below it", () => {
  const text = `mod tests {
    // API-222, CONV-A01..A02
    // and why that is so
    #[test]
    fn a_retry_is_recognised() -> anyhow::Result<()> {}

    /// API-223
    #[wasm_bindgen_test]
    async fn failure_names_the_envelope() {}
  }`;
  assert.deepEqual(claimsOf("a.rs", text), [
    "API-222 a.rs:5 a_retry_is_recognised",
    "CONV-A01 a.rs:5 a_retry_is_recognised",
    "CONV-A02 a.rs:5 a_retry_is_recognised",
    "API-223 a.rs:9 failure_names_the_envelope",
  ]);
});

test("findClaims() treats the case functions in store_suite.rs as tests", () => {
  const text = "// API-222\npub(crate) async fn a_batch_is_whole<S: Store>() {}\n";
  assert.deepEqual(claimsOf("src/store_suite.rs", text), ["API-222 src/store_suite.rs:2 a_batch_is_whole"]);
  assert.deepEqual(claimsOf("src/other.rs", text), []);
});

test("findClaims() reports id-only comments that are not directly above a test as dangling", () => {
  const text = `// API-222
    fn helper() {}
    // as API-223 says
    let x = 1;
    // API-224

    #[test]
    fn far_below() {}
    #[cfg(test)]
    // API-225
    fn helper_of_tests() {}`;
  assert.deepEqual(findClaims("a.rs", text), { claims: [], dangling: ["a.rs:1", "a.rs:5", "a.rs:10"] });
});

test("findClaims() attributes requirement ids in a comment to the JavaScript test below it", () => {
  const text = `// API-260
    test("a static stream starts", async (t) => {
      // API-261: fairly
      await t.test('catch-up', () => {});
    });
    // API-250
    it.skip(
      \`started\`,
    );
    // API-251
    latest("no test");`;
  assert.deepEqual(claimsOf("a.mjs", text), [
    "API-260 a.mjs:2 a static stream starts",
    "API-261 a.mjs:4 catch-up",
    "API-250 a.mjs:7 started",
  ]);
  assert.deepEqual(findClaims("a.mjs", text).dangling, ["a.mjs:10"]);
});
