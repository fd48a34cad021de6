// Finds the tests that claim to cover requirements in Rust, JavaScript and TypeScript sources. The entry point is
// `findClaims`.
//
// A claim is a comment that contains requirement ids and sits directly above a test. Attributes and other comment lines
// may come in between.

const ID_OR_RANGE = /^(API-\d{3}|CONV-[A-Z]\d\d)(?:\.\.(.+))?$/;

/** Matches `#[test]`, `#[tokio::test]` and `#[wasm_bindgen_test]`, but not `#[cfg(test)]`. */
const TEST_ATTRIBUTE = /^#\[(\w+::)*(\w+_)?test\b/;
const FUNCTION = /^(?:(?:pub\S*|async|unsafe|const) )*fn (\w+)/;

/** Matches `test("…"`, `it.skip('…'` or `await t.test(`…``. The name may be on the next line, or computed. */
const TEST_CALL = /^(?:await )?(?:[\w$]+\.)*(?:test|it|describe|suite)(?:\.\w+)*\(\s*(?:(["'`])(.*?)\1)?/;

/**
 * Returns the ids in `text` in order. A range such as `API-220..224` or `CONV-D01..D03` gives each of its ids.
 * @param {string} text
 */
export function parseIds(text) {
  return text.split(/[^A-Za-z\d.-]/).flatMap((word) => {
    const [, first, last = first] = ID_OR_RANGE.exec(word.replace(/^\.+|\.+$/g, "")) ?? [];
    if (first === undefined) return [];
    const family = first.replace(/\d+$/, "");
    // The end of a range may omit its prefix, as in `D03` or `03`.
    const [, end, digits = ""] = /^(\D*)(\d+)$/.exec(last) ?? [];
    if (family.length + digits.length !== first.length || !family.endsWith(end)) return [];
    const from = Number(first.slice(family.length));
    return Array.from(
      { length: Number(digits) - from + 1 },
      (_, at) => family + String(from + at).padStart(digits.length, "0"),
    );
  });
}

/**
 * Returns whether a comment line consists only of ids and ranges. A line with parentheses does not count, because it is
 * a citation that wrapped from the previous line.
 * @param {string} comment
 */
const isOnlyIds = (comment) =>
  !/[()]/.test(comment) && comment.match(/[^, ]+/g)?.every((word) => parseIds(word).length > 0);

/**
 * Returns the requirement claims in one file. `dangling` lists the `file:line` of each id-only comment that is not
 * followed by a test.
 * @param {string} file
 * @param {string} text
 */
export function findClaims(file, text) {
  const lines = text.split("\n").map((line) => line.trim());
  const claims = [];
  const dangling = [];
  /** @type {{ ids: string[], claimedAt?: string, isTest?: boolean }} */
  let above = { ids: [] };
  for (const [index, line] of lines.entries()) {
    const place = `${file}:${index + 1}`;
    if (line.startsWith("//")) {
      const comment = line.replace(/^[/!]+/, "");
      above.ids.push(...parseIds(comment));
      if (isOnlyIds(comment) && !line.startsWith("//!")) above.claimedAt ??= place;
    } else if (line.startsWith("#[")) {
      above.isTest ||= TEST_ATTRIBUTE.test(line);
    } else {
      const test = file.endsWith(".rs")
        ? parseRustTest(file, line, above.isTest)
        : parseScriptTest(line, lines[index + 1]);
      if (test !== undefined) claims.push(...above.ids.map((id) => ({ id, place, test })));
      else if (above.claimedAt) dangling.push(above.claimedAt);
      above = { ids: [] };
    }
  }
  return { claims, dangling };
}

/**
 * Returns the names of the tests in one file. A template literal is returned verbatim, including its `${…}`.
 * @param {string} file
 * @param {string} text
 */
export function findTestNames(file, text) {
  const lines = text.split("\n").map((line) => line.trim());
  const names = [];
  let isTest = false;
  for (const [index, line] of lines.entries()) {
    if (line.startsWith("#[")) {
      isTest ||= TEST_ATTRIBUTE.test(line);
    } else if (!line.startsWith("//")) {
      const name = file.endsWith(".rs") ? parseRustTest(file, line, isTest) : parseScriptTest(line, lines[index + 1]);
      if (name !== undefined) names.push(name);
      isTest = false;
    }
  }
  return names;
}

/**
 * @param {string} file
 * @param {string} line
 * @param {boolean} [hasTestAttribute]
 */
function parseRustTest(file, line, hasTestAttribute) {
  // The store suite's cases have no test attribute, because a macro generates a test for each one.
  const isSuiteCase = file.endsWith("/store_suite.rs") && line.startsWith("pub(crate) async fn ");
  return hasTestAttribute || isSuiteCase ? FUNCTION.exec(line)?.[1] : undefined;
}

/** @param {string} line */
function parseScriptTest(line, nextLine = "") {
  const call = TEST_CALL.exec(line.endsWith("(") ? line + nextLine : line);
  return call ? (call[2] ?? line) : undefined;
}
