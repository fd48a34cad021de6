// Finds the tests that claim requirements in Rust, JavaScript and TypeScript sources. Start at `findClaims`.
//
// A claim is a comment with ids directly above a test. Attributes and other comment lines may come between them.

const ID_OR_RANGE = /^(API-\d{3}|CONV-[A-Z]\d\d)(?:\.\.(.+))?$/;

/** `#[test]`, `#[tokio::test]` and `#[wasm_bindgen_test]`, but not `#[cfg(test)]`. */
const TEST_ATTRIBUTE = /^#\[(\w+::)*(\w+_)?test\b/;
const FUNCTION = /^(?:(?:pub\S*|async|unsafe|const) )*fn (\w+)/;

/** `test("…"`, `it.skip('…'` or `await t.test(`…``. The name may be on the next line, or computed. */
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
    // The end of a range may omit the beginning of its family.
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
 * Returns whether a comment line consists only of ids and ranges. Ids in parentheses are the wrapped end of a sentence.
 * @param {string} comment
 */
const isOnlyIds = (comment) =>
  !/[()]/.test(comment) && comment.match(/[^, ]+/g)?.every((word) => parseIds(word).length > 0);

/**
 * Returns the claims of one file. `dangling` has the `file:line` of each comment of ids that no test follows.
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
 * Returns the names of one file's tests. A computed name is returned as it is written, with its `${…}`.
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
  // A macro makes a test of each case of the store suite.
  const isSuiteCase = file.endsWith("/store_suite.rs") && line.startsWith("pub(crate) async fn ");
  return hasTestAttribute || isSuiteCase ? FUNCTION.exec(line)?.[1] : undefined;
}

/** @param {string} line */
function parseScriptTest(line, nextLine = "") {
  const call = TEST_CALL.exec(line.endsWith("(") ? line + nextLine : line);
  return call ? (call[2] ?? line) : undefined;
}
