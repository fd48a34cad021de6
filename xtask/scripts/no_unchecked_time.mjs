// The lint rule `conclave/no-unchecked-time`: a time that is signed, sent or stored, or that ends something, is
// `await endpoint.checkedNow()`.
//
// Just after the local clock was set ahead, `endpoint.now()` is wrong by as much. Code that only shows a time or sets a
// timer may use it. A comment that begins with "Estimate:" must then say why that does no harm. That comment stands
// directly above the statement.

/** A node of the ESTree, or the rule's context. oxlint exports no types for them. @typedef {any} Node */

const MESSAGE =
  "`now` is wrong just after a jump of the clock. Use `await checkedNow()`, or give the reason in a comment that begins with `Estimate:`.";

/**
 * Whether a node is `endpoint`, `parts.endpoint` or `this.#endpoint`. The rule sees no types, so it goes by that name.
 */
const isEndpoint = (/** @type {Node} */ node) => /endpoint$/i.test((node?.property ?? node)?.name ?? "");

/** @param {Node} context */
function create(context) {
  function reportUnlessExplained(/** @type {Node} */ node) {
    let statement = node;
    while (!/(Statement|Declaration|Definition)$/.test(statement.type)) statement = statement.parent;
    const comments = context.sourceCode.getCommentsBefore(statement);
    if (!comments.some((/** @type {Node} */ { value }) => /^\s*Estimate: \S/.test(value)))
      context.report({ node, message: MESSAGE });
  }

  return {
    MemberExpression(/** @type {Node} */ node) {
      if (node.property.name === "now" && isEndpoint(node.object)) reportUnlessExplained(node);
    },
    VariableDeclarator(/** @type {Node} */ node) {
      const takesNow = node.id.properties?.some((/** @type {Node} */ { key }) => key?.name === "now");
      if (takesNow && isEndpoint(node.init)) reportUnlessExplained(node);
    },
  };
}

export const noUncheckedTime = { create };
