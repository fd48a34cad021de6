// The lint rule `conclave/no-unchecked-time`. A timestamp that is signed, sent, stored or used to expire something must
// come from `await endpoint.checkedNow()`.
//
// Right after the local clock jumps forward, `endpoint.now()` is off by the same amount. Code that only displays a time
// or sets a timer may still use it, provided that a comment directly above the statement starts with "Estimate:" and
// explains why that is harmless.

/** An ESTree node or the rule's context. oxlint exports no types for either. @typedef {any} Node */

const MESSAGE =
  "`now` is wrong just after a jump of the clock. Use `await checkedNow()`, or give the reason in a comment that begins with `Estimate:`.";

/**
 * Whether a node is `endpoint`, `parts.endpoint` or `this.#endpoint`. The rule has no type information, so it matches
 * by name.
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
