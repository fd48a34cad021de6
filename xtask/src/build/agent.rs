//! Builds the npm package `@conclave/agent`. It contains the client and the approvals, so its archive installs
//! although neither is published.
//!
//! They are no declared dependencies, not even bundled ones: Bun would ask the registry for them.

use std::path::Path;

use fs_err as fs;

use super::{approvals, client, npm_package};
use crate::{children, folders, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The unpacked package, below the target folder. `apps/agent/tsconfig.json` names it too.
const PACKAGE_FOLDER: &str = "agent-package";

/// Where the archive goes, below the target folder.
const PACKED_FOLDER: &str = "npm-agent";

const INPUTS: &[&str] = &[
    "target/stamps/approvals",
    "apps/agent",
    "xtask/src/build/agent.rs",
];

/// A package that the agent contains.
struct Library {
    /// Its name after `@conclave/`.
    name: &'static str,
    /// Its folder below the target folder.
    folder: &'static str,
    /// The entry points that the agent imports.
    entries: &'static [&'static str],
}

const LIBRARIES: [Library; 2] = [
    Library {
        name: "client",
        folder: client::PACKAGE_FOLDER,
        entries: &["index", "node", "app", "verify"],
    },
    Library {
        name: "approvals",
        folder: approvals::PACKAGE_FOLDER,
        entries: &["index", "verify"],
    },
];

/// Builds the package unless its inputs are unchanged. The approvals must be built first.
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
    bundle_libraries(workspace, tools, &package.join("dist/node_modules/@conclave"))?;
    let notices = workspace.path("web-client").join(client::NOTICES);
    fs::copy(notices, package.join(client::NOTICES))?;
    npm_package::compile(workspace, tools, "apps/agent", &package)?;
    npm_package::pack(workspace, &package, &packed)?;
    progress::step(format_args!("agent built and packed in target/{PACKED_FOLDER}"));
    stamp.keep()
}

/// Writes the libraries into `scope` as a few scripts. Loading each of their own would double the time a command takes
/// to start. They share their chunks, so that each module of the client exists once.
fn bundle_libraries(workspace: &Workspace, tools: &Tools, scope: &Path) -> anyhow::Result<()> {
    let mut esbuild = tools.esbuild()?;
    for Library {
        name,
        folder,
        entries,
    } in LIBRARIES
    {
        let built = workspace.target().join(folder);
        fs::create_dir_all(scope.join(name))?;
        fs::copy(built.join("package.json"), scope.join(name).join("package.json"))?;
        for entry in entries {
            esbuild.arg(format!("{name}/dist/{entry}={}/dist/{entry}.js", built.display()));
        }
    }
    esbuild
        .args(["--bundle", "--splitting", "--format=esm", "--platform=node"])
        // The code that looks for the wasm module must lie beside that module.
        .arg("--chunk-names=client/dist/[name]-[hash]")
        .arg(format!("--outdir={}", scope.display()));
    children::run("bundling the agent's libraries", &mut esbuild)?;
    let module = "dist/conclave_web_client_bg.wasm";
    let client = workspace.target().join(client::PACKAGE_FOLDER);
    fs::copy(client.join(module), scope.join("client").join(module))?;
    Ok(())
}
