//! Generates the API reference of the client with TypeDoc into `target/reference`, which is served as
//! `/reference/`.

use crate::{children, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The API reference's folder in `target`.
pub(crate) const REFERENCE_FOLDER: &str = "reference";

/// The npm project that installs TypeDoc. It is separate because TypeDoc needs an older version of
/// TypeScript.
const PROJECT: &str = "www/reference";

/// The inputs of the API reference. A change to any of them triggers a rebuild.
const INPUTS: &[&str] = &[
    "web-client/ts",
    "web-client/tsconfig.json",
    "apps/cli/testing/index.d.mts",
    "apps/cli/worker/index.d.ts",
    "www/reference",
    "package-lock.json",
];

/// Generates the API reference unless its inputs are unchanged. The client must be built first, because
/// TypeDoc reads the type declarations of its WebAssembly module.
///
/// # Errors
/// Fails if TypeDoc is missing, or reports an undocumented item or a broken link.
pub(super) fn build(workspace: &Workspace, tools: &Tools) -> anyhow::Result<()> {
    let folder = workspace.target().join(REFERENCE_FOLDER);
    let stamp = Stamp::new(workspace, "reference", INPUTS, &[])?;
    if stamp.is_up_to_date(&[&folder]) {
        return Ok(());
    }
    stamp.invalidate()?;
    progress::step("writing the API reference");
    let mut typedoc = tools.npm_program(&format!("{PROJECT}/node_modules/typedoc/bin/typedoc"))?;
    typedoc.args([
        "--logLevel",
        "Warn",
        "--options",
        &format!("{PROJECT}/typedoc.json"),
    ]);
    children::run("TypeDoc", typedoc.arg("--out").arg(&folder))?;
    stamp.save()
}
