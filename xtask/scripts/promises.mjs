// Checks the HTML comments that link a guarantee in a guide to the test that verifies it. `promises.test.mjs` runs this
// check on all guides.
//
// Each comment must be on its own line: <!-- Test: tests/browser/keys.test.mjs: the test's whole name -->

import { findTestNames } from "./claims.mjs";

/** Matches anything that looks like a test reference, so that a malformed one is reported instead of skipped. */
const TEST_COMMENT_LIKE = /<!--\s*tests?\b/i;
const COMMENT = /^ *<!-- Test: ([\w./-]+): (.+) -->$/;

/**
 * Returns an error message for each test reference in a page that is malformed or names a missing file or test.
 * @param {string} page The page's path, used in the messages.
 * @param {string} text
 * @param {(file: string) => string | undefined} read Returns a file's contents, or `undefined` if it does not exist.
 */
export function brokenComments(page, text, read) {
  return text.split("\n").flatMap((line, index) => {
    const fault = TEST_COMMENT_LIKE.test(line) ? checkComment(line, read) : undefined;
    return fault === undefined ? [] : [`${page}:${index + 1}: ${fault}`];
  });
}

/**
 * @param {string} line
 * @param {(file: string) => string | undefined} read
 */
function checkComment(line, read) {
  const [, file, name] = COMMENT.exec(line) ?? [];
  if (file === undefined) return "write <!-- Test: FILE: NAME --> on a line of its own";
  const source = read(file);
  if (source === undefined) return `there is no file ${file}`;
  return findTestNames(file, source).includes(name) ? undefined : `${file} has no test "${name}"`;
}
