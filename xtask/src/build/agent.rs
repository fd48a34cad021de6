//! Builds the npm package `@conclave/agent`. The client is embedded in it, so the archive can be installed
//! even if the client is not in a registry.
//!
//! The client is not declared as a dependency, not even a bundled one, because Bun would try to fetch it from
//! the registry.

use std::path::Path;

use fs_err as fs;

use super::{client, npm_package};
use crate::{children, folders, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The unpacked package's folder in `target`. `apps/agent/tsconfig.json` also refers to it.
const PACKAGE_FOLDER: &str = "agent-package";

/// The folder in `target` for the packed archive.
const PACKED_FOLDER: &str = "npm-agent";

const INPUTS: &[&str] = &["target/stamps/client", "apps/agent", "xtask/src/build/agent.rs"];

/// The client's entry points that the agent imports.
const CLIENT_ENTRIES: [&str; 4] = ["index.js", "node.js", "app.js", "verify.js"];

/// Builds the package unless its inputs are unchanged. The client must be built first.
pub(super) fn build(workspace: &Workspace, tools: &Tools) -> anyhow::Result<()> {
    let package = workspace.target().join(PACKAGE_FOLDER);
    let packed = workspace.target().join(PACKED_FOLDER);
    let stamp = Stamp::new(workspace, "agent", INPUTS, &[])?;
    if stamp.is_up_to_date(&[&package, &packed]) {
        return Ok(());
    }
    stamp.invalidate()?;
    progress::step("compiling the agent's TypeScript");
    folders::create_empty(&package)?;
    bundle_client(
        workspace,
        tools,
        &package.join("dist/node_modules/@conclave/client"),
    )?;
    let notices = workspace.path("web-client").join(client::NOTICES);
    fs::copy(notices, package.join(client::NOTICES))?;
    npm_package::compile(workspace, tools, "apps/agent", &package)?;
    npm_package::pack(workspace, &package, &packed)?;
    progress::step(format_args!("agent built and packed in target/{PACKED_FOLDER}"));
    stamp.save()
}

/// Bundles the client into a few scripts in `folder`. Loading its modules individually would double a
/// command's startup time.
fn bundle_client(workspace: &Workspace, tools: &Tools, folder: &Path) -> anyhow::Result<()> {
    let client = workspace.target().join(client::PACKAGE_FOLDER);
    let mut esbuild = tools.esbuild()?;
    esbuild
        .args(CLIENT_ENTRIES.map(|entry| client.join("dist").join(entry)))
        .args(["--bundle", "--splitting", "--format=esm", "--platform=node"])
        .arg(format!("--outdir={}", folder.join("dist").display()));
    children::run("bundling the agent's client", &mut esbuild)?;
    for file in ["package.json", "dist/conclave_web_client_bg.wasm"] {
        fs::copy(client.join(file), folder.join(file))?;
    }
    Ok(())
}
