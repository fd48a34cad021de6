// The lint rule `conclave/no-packed-declaration`. It forbids `const [a, b] = [x, y]`, which forces the reader to count
// positions to match each name to its value.

/** @import { Node } from "./no_silent_catch.mjs" */

const MESSAGE = "Declare each name on its own line, beside its value.";

/**
 * Unwraps any `as` and `satisfies` around an expression.
 * @returns {Node}
 */
const withoutTypes = (/** @type {Node} */ node) => (node?.type.startsWith("TS") ? withoutTypes(node.expression) : node);

export const noPackedDeclaration = {
  create: (/** @type {Node} */ context) => ({
    VariableDeclarator(/** @type {Node} */ node) {
      if (node.id.type === "ArrayPattern" && withoutTypes(node.init)?.type === "ArrayExpression") {
        context.report({ node, message: MESSAGE });
      }
    },
  }),
};
