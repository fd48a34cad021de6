// The lint rule `conclave/no-silent-catch`, which forbids silently swallowing an error.
//
// A handler must use its error by logging, inspecting or propagating it. Otherwise, a comment that starts with
// "Expected:" must name the error. Put that comment inside the handler, or directly above the handler's line or
// statement.

/** An ESTree node or the rule's context. oxlint exports no types for either. @typedef {any} Node */

const MESSAGE = "This drops an error. Log it, pass it on, or name it in a comment that begins with `Expected:`.";

/** The argument index of the rejection handler for each promise method. */
const HANDLER_INDEX = new Map([
  ["catch", 0],
  ["then", 1],
]);

const isFunction = (/** @type {Node} */ node) => /Function(Expression|Declaration)$/.test(node?.type);

/** Whether a reference reads its variable, other than in `void error` or `error;`. */
function isUse(/** @type {Node} */ reference) {
  const { parent } = reference.identifier;
  return reference.isRead() && parent.operator !== "void" && parent.type !== "ExpressionStatement";
}

/** @param {Node} context */
function create(context) {
  const { sourceCode } = context;

  /** Whether a function or a `catch` clause reads its first parameter, or a part of it. */
  function usesError(/** @type {Node} */ handler) {
    const parameter = handler.param ?? handler.params?.[0];
    if (!parameter) return false;
    const isInParameter = (/** @type {Node} */ { start, end }) => start >= parameter.start && end <= parameter.end;
    const isRead = (/** @type {Node} */ { identifiers, references }) =>
      identifiers.some(isInParameter) && references.some(isUse);
    return sourceCode.getDeclaredVariables(handler).some(isRead);
  }

  /**
   * Resolves an identifier to its definition in the linted file, such as the function in `const ignore = () => {}`. Any
   * other node is returned unchanged.
   */
  function resolve(/** @type {Node} */ node) {
    if (node.type !== "Identifier") return node;
    for (let scope = sourceCode.getScope(node); scope; scope = scope.upper) {
      const definition = scope.set.get(node.name)?.defs[0];
      if (definition) return definition.type === "FunctionName" ? definition.node : definition.node.init;
    }
    return node;
  }

  /**
   * Returns the consecutive comments that end directly above a line, since a wrapped comment is several `//` comments.
   * @param {number} line
   * @returns {Node[]}
   */
  function commentsAbove(line) {
    const comment = sourceCode.getAllComments().find((/** @type {Node} */ { loc }) => loc.end.line === line - 1);
    return comment === undefined ? [] : [...commentsAbove(comment.loc.start.line), comment];
  }

  function reportUnlessExpected(/** @type {Node} */ node) {
    let statement = node;
    while (!/(Statement|Declaration|Definition)$/.test(statement.type)) statement = statement.parent;
    if (statement.parent.type.startsWith("Export")) statement = statement.parent;
    const comments = [
      ...sourceCode.getCommentsInside(node),
      ...sourceCode.getCommentsBefore(statement),
      ...commentsAbove(node.loc.start.line),
    ];
    if (!comments.some(({ value }) => /^ Expected: \S/.test(value))) context.report({ node, message: MESSAGE });
  }

  return {
    CatchClause(/** @type {Node} */ clause) {
      if (!usesError(clause)) reportUnlessExpected(clause);
    },
    CallExpression(/** @type {Node} */ call) {
      const method = call.callee.property?.name ?? call.callee.property?.value;
      if (method === "allSettled") {
        // The results of `allSettled` count as used only if they are assigned to a variable or iterated over.
        const { parent } = call.parent.type === "AwaitExpression" ? call.parent : call;
        if (!["VariableDeclarator", "ForOfStatement"].includes(parent.type)) reportUnlessExpected(call);
      }
      const argument = call.arguments[HANDLER_INDEX.get(method) ?? -1];
      const handler = argument && resolve(argument);
      if (isFunction(handler) && !usesError(handler)) reportUnlessExpected(argument);
    },
  };
}

export const noSilentCatch = { create };
