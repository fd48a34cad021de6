//! Builds the npm package `@conclave/approvals`, against the built client.
//!
//! `target/approvals-package` contains the unpacked package, and `target/npm-approvals/*.tgz` the archive.

use std::path::Path;

use fs_err::os::unix::fs::symlink;

use super::{Options, client, npm_package};
use crate::{folders::empty, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The unpacked package, below the target folder.
pub(super) const PACKAGE_FOLDER: &str = "approvals-package";

/// Where the archive goes, below the target folder.
const PACKED_FOLDER: &str = "npm-approvals";

/// The client's stamp also changes with the kind of build, and with the steps in [`npm_package`].
const INPUTS: &[&str] = &[
    "target/stamps/client",
    "apps/approvals",
    "xtask/src/build/approvals.rs",
];

/// Builds the package unless its inputs are unchanged. The client must be built first.
pub(super) fn build(workspace: &Workspace, tools: &Tools, options: Options) -> anyhow::Result<()> {
    let package = workspace.target().join(PACKAGE_FOLDER);
    let packed = workspace.target().join(PACKED_FOLDER);
    let scope = workspace.target().join("node_modules/@conclave");
    let stamp = Stamp::new(workspace, "approvals", INPUTS, &[])?;
    if stamp.holds(&[&package, &packed, &scope]) {
        return Ok(());
    }
    stamp.forget()?;
    progress::step("compiling the approvals' TypeScript");
    empty(&package)?;
    link_client(&scope)?;
    npm_package::compile(workspace, tools, "apps/approvals", &package)?;
    if !options.debug {
        npm_package::minify(workspace, tools, &package.join("dist"))?;
    }
    npm_package::pack(workspace, &package, &packed)?;
    progress::step(format_args!(
        "approvals built and packed in target/{PACKED_FOLDER}"
    ));
    stamp.keep()
}

/// Lets the unpacked package import `@conclave/client`. Node and esbuild follow the link to the real files, so a test
/// that also imports those files by their path gets the same modules.
fn link_client(scope: &Path) -> std::io::Result<()> {
    empty(scope)?;
    symlink(
        Path::new("../..").join(client::PACKAGE_FOLDER),
        scope.join("client"),
    )
}
