//! Builds the native programs that tests run, without compiling anything a second time.

use std::process::Command;

use crate::{children, workspace::Workspace};

/// With the whole workspace and any test target, cargo turns on the features that it turns on for the unit
/// tests, and so reuses their build. `launch` is the smallest test target.
pub(crate) const AS_FOR_UNIT_TESTS: [&str; 2] = ["--workspace", "--test=launch"];

/// A cargo command for native tests and their programs. Commands share the workspace's crates only if all
/// start here.
pub(crate) fn cargo(workspace: &Workspace) -> Command {
    let mut cargo = workspace.cargo();
    cargo.env(
        "RUSTC_WORKSPACE_WRAPPER",
        workspace.path("xtask/scripts/compile_for_tests.sh"),
    );
    cargo
}

/// Builds `target/debug/NAME`. Fails if the compiler reports errors.
pub(crate) fn build(workspace: &Workspace, name: &str) -> anyhow::Result<()> {
    let mut cargo = cargo(workspace);
    cargo
        .args(["build", "--quiet", "--bin", name])
        .args(AS_FOR_UNIT_TESTS);
    children::run(&format!("building {name}"), &mut cargo)
}
