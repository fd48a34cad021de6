// The lint rule `conclave/no-raw-content`. Code that renders a post must use the row or reported message that
// `buildPostDisplay` produces.
//
// A page that reads a post's content or context directly will sooner or later display something different from what the
// export proves.

/** An ESTree node or the rule's context. oxlint exports no types for either. @typedef {any} Node */

const MESSAGE =
  "Draw the `parts`, `quotation` and `marks` of a row or a reported message. If they lack something, add it in `buildPostDisplay`.";

/** The fields that must not be read directly. The rule has no type information, so it matches by name. */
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
