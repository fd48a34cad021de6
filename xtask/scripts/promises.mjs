// Checks the comments by which a guide names the test of a promise. `promises.test.mjs` runs it on all guides.
//
// Each comment has a line of its own: <!-- Test: tests/browser/keys.test.mjs: the test's whole name -->

import { findTestNames } from "./claims.mjs";

/** Any comment that is meant to name a test, so that one in another form is not passed over. */
const TEST_COMMENT_LIKE = /<!--\s*tests?\b/i;
const COMMENT = /^ *<!-- Test: ([\w./-]+): (.+) -->$/;

/**
 * Returns one sentence for each comment of a page that is malformed, or that names a missing file or test.
 * @param {string} page The page's path, for the sentences.
 * @param {string} text
 * @param {(file: string) => string | undefined} read Returns a file of the checkout, or `undefined` if there is none.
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
