//! Builds the npm package `@conclave/agent`. It contains the client, so its archive installs without a published client.
//!
//! The client is no declared dependency, not even a bundled one: Bun would ask the registry for it.

use fs_err as fs;

use super::client;
use crate::{children, folders, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The unpacked package, below the target folder. `apps/agent/tsconfig.json` names it too.
const PACKAGE_FOLDER: &str = "agent-package";

/// Where the archive goes, below the target folder.
const PACKED_FOLDER: &str = "npm-agent";

const INPUTS: &[&str] = &["target/stamps/client", "apps/agent", "xtask/src/build/agent.rs"];

/// Builds the package unless its inputs are unchanged. The client must be built first.
pub(super) fn build(workspace: &Workspace, tools: &Tools) -> anyhow::Result<()> {
    let package = workspace.target().join(PACKAGE_FOLDER);
    let packed = workspace.target().join(PACKED_FOLDER);
    let stamp = Stamp::new(workspace, "agent", INPUTS, &[])?;
    if stamp.holds(&[&package, &packed]) {
        return Ok(());
    }
    stamp.forget()?;
    progress::step("compiling the agent's TypeScript");
    folders::empty(&package)?;
    let client = workspace.target().join(client::PACKAGE_FOLDER);
    folders::copy(&client, &package.join("dist/node_modules/@conclave/client"), &[])?;
    fs::copy(workspace.path("LICENSE"), package.join("LICENSE"))?;
    for name in ["package.json", "README.md", "CHANGELOG.md"] {
        fs::copy(workspace.path("apps/agent").join(name), package.join(name))?;
    }
    let project = workspace.path("apps/agent/tsconfig.json");
    children::run(
        "the TypeScript compiler",
        tools.tsc()?.arg("--project").arg(project),
    )?;
    client::pack(workspace, &package, &packed)?;
    progress::step(format_args!("agent built and packed in target/{PACKED_FOLDER}"));
    stamp.keep()
}
