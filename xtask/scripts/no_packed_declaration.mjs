// The lint rule `conclave/no-packed-declaration`. In `const [a, b] = [x, y]`, a reader must count to find the value of
// a name.

/** @import { Node } from "./no_silent_catch.mjs" */

const MESSAGE = "Declare each name on its own line, beside its value.";

/** The expression inside any `as` and `satisfies`. @returns {Node} */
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
