// The lint rule `conclave/no-raw-content`: code that draws a post takes it from a row or a reported message, which
// `displayOf` has made.
//
// A page that reads a post's content or context itself will sooner or later show something else than the export proves.

/** A node of the ESTree, or the rule's context. oxlint exports no types for them. @typedef {any} Node */

const MESSAGE =
  "Draw the `parts`, `quotation` and `marks` of a row or a reported message. If they lack something, add it in `displayOf`.";

/** The rule sees no types, so it goes by these names. */
const FIELDS = new Set(["content", "replyTo"]);
const READERS = new Set(["contentText", "readContent", "readContext", "readFiles", "readingOf", "shownParts"]);

/** @param {Node} context */
function create(context) {
  function refuse(/** @type {Set<string>} */ names, /** @type {Node} */ node) {
    if (names.has(node?.name ?? node?.value)) context.report({ node, message: MESSAGE });
  }

  return {
    CallExpression: (/** @type {Node} */ { callee }) => refuse(READERS, callee.property ?? callee),
    MemberExpression: (/** @type {Node} */ { property }) => refuse(FIELDS, property),
    ObjectPattern(/** @type {Node} */ { properties }) {
      for (const { key } of properties) refuse(FIELDS, key);
    },
  };
}

export const noRawContent = { create };
