//! `cargo xtask docs`: writes the generated documentation pages and the API reference.
//!
//! Tests run the same scripts with `--check`.

use crate::{
    build::{self, Options},
    children,
    cli::Part,
    tools::Tools,
    workspace::Workspace,
};

/// The generator scripts, each of which writes one page or report.
const SCRIPTS: &[&str] = &[
    "web-client/tools/sizes.mjs",
    "web-client/tools/errors.mjs",
    "www/reference/api_report.mjs",
];

/// Builds the client and its reference, and writes the pages. Fails if a build or script fails.
pub(crate) fn run(workspace: &Workspace) -> anyhow::Result<()> {
    let tools = Tools::install(workspace)?;
    build::parts(
        workspace,
        &tools,
        &[Part::Client, Part::Reference],
        Options::default(),
    )?;
    for script in SCRIPTS {
        children::run(script, tools.node().arg(workspace.path(script)))?;
    }
    Ok(())
}
