// The lint rule `conclave/no-raw-content`: code that draws a post takes it from a row or a reported message, which
// `buildPostDisplay` has made.
//
// A page that reads a post's content or context itself will sooner or later show something else than the export proves.

/** A node of the ESTree, or the rule's context. oxlint exports no types for them. @typedef {any} Node */

const MESSAGE =
  "Draw the `parts`, `quotation` and `marks` of a row or a reported message. If they lack something, add it in `buildPostDisplay`.";

/** The rule sees no types, so it goes by these names. */
const FIELDS = new Set(["content", "replyTo"]);
const READERS = new Set([
  "contentText",
  "readContent",
  "readContext",
  "readFiles",
  "readContentCached",
  "toDisplayParts",
]);

/** @param {Node} context */
function create(context) {
  function reportIfListed(/** @type {Set<string>} */ names, /** @type {Node} */ node) {
    if (names.has(node?.name ?? node?.value)) context.report({ node, message: MESSAGE });
  }

  return {
    CallExpression: (/** @type {Node} */ { callee }) => reportIfListed(READERS, callee.property ?? callee),
    MemberExpression: (/** @type {Node} */ { property }) => reportIfListed(FIELDS, property),
    ObjectPattern(/** @type {Node} */ { properties }) {
      for (const { key } of properties) reportIfListed(FIELDS, key);
    },
  };
}

export const noRawContent = { create };
