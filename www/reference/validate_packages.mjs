// A plugin for TypeDoc, which looks for missing types and comments only in the package that has the project's name. This
// reference has two packages, so it is validated once under each name.

/** For each package, the types that its signatures name and that have no page on purpose. */
const NOT_EXPORTED = {
  "@conclave/client": ['"react".ReactNode', "PostApproval", "PostSignal"],
  "@conclave/approvals": [],
};

/** @param {import("typedoc").Application} app */
export function load(app) {
  const validate = app.validate.bind(app);
  app.validate = (project) => {
    for (const [name, types] of Object.entries(NOT_EXPORTED)) {
      project.packageName = name;
      app.options.setValue("intentionallyNotExported", types);
      validate(project);
    }
  };
}
