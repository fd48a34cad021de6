//! Builds the gateway as a standalone binary.

use std::path::PathBuf;

use super::{COMMON_FEATURES, test_program};
use crate::{children, progress, workspace::Workspace};

/// The name of the gateway's package and binary.
const GATEWAY: &str = "conclave-gateway";

const PROFILE: &str = "gateway";

/// Builds an optimised gateway for the given Rust target, or for the host if `target` is `None`. Returns the
/// binary's path.
pub(crate) fn build_optimised(workspace: &Workspace, target: Option<&str>) -> anyhow::Result<PathBuf> {
    let what = format!("building the gateway for {}", target.unwrap_or("this machine"));
    progress::step(&what);
    let mut cargo = workspace.cargo();
    cargo
        .args(["build", "--quiet", "--package", GATEWAY, "--profile", PROFILE])
        .args(target.map(|target| format!("--target={target}")));
    children::run(&what, &mut cargo)?;
    let folder = workspace.target().join(target.unwrap_or_default());
    Ok(folder.join(PROFILE).join(GATEWAY))
}

/// Returns the path of the binary that [`build_for_dev`] and [`build_for_tests`] produce.
pub(crate) fn unoptimised_path(workspace: &Workspace) -> PathBuf {
    workspace.target().join("debug").join(GATEWAY)
}

/// Builds the gateway without optimisation and without TLS, which the local server does not use.
pub(crate) fn build_for_dev(workspace: &Workspace) -> anyhow::Result<()> {
    let what = "building the gateway";
    progress::step(what);
    let arguments = ["build", "--quiet", "--package", GATEWAY, "--no-default-features"];
    children::run(what, workspace.cargo().args(arguments).arg(COMMON_FEATURES))
}

/// Builds an unoptimised gateway with the same settings as its own tests.
pub(crate) fn build_for_tests(workspace: &Workspace) -> anyhow::Result<()> {
    test_program::build(workspace, GATEWAY)
}
