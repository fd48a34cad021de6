// The lint rule `conclave/pure-imports`, for the rules of @conclave/approvals. They reach the client through its entry points, which
// also export names that do I/O, so a path does not show whether an import is pure. A name is pure if the entry has it from a `rules/` folder.

/** @import { Node } from "./no_silent_catch.mjs" */

import { readFile } from "./checkout.mjs";

const CLIENT = /^@conclave\/client(?:\/([\w-]+))?$/;
const FROM_RULES = /^export (?:type )?\{([^}]*)\} from "[^"]*\/rules\/[^"]*";/gm;

/** @param {string} entry Such as `app`. */
function pureNamesOf(entry) {
  const source = readFile(`web-client/ts/${entry.replace("-", "_")}.ts`);
  return [...source.matchAll(FROM_RULES)].flatMap(([, names]) => names.match(/\w+(?=\s*(?:,|$))/g) ?? []);
}

export const pureImports = {
  create(/** @type {Node} */ context) {
    const check = (/** @type {Node} */ node) => {
      const client = CLIENT.exec(node.source?.value ?? "");
      if (client === null) return;
      const pure = pureNamesOf(client[1] ?? "index");
      // `export *` and `import()` have no specifiers, and take every name.
      for (const taken of node.specifiers ?? [node]) {
        const name = taken.type === "ExportSpecifier" ? taken.local.name : taken.imported?.name;
        if (pure.includes(name)) continue;
        context.report({ node: taken, message: "A rule does no I/O. Import only the client's own rules, by name." });
      }
    };
    return {
      ImportDeclaration: check,
      ImportExpression: check,
      ExportNamedDeclaration: check,
      ExportAllDeclaration: check,
    };
  },
};
