//! Builds the native programs that tests run, reusing the unit tests' build so that nothing is compiled
//! twice.

use std::process::Command;

use crate::{children, workspace::Workspace};

/// Cargo arguments that reuse the unit tests' build. Selecting the whole workspace and any test target
/// enables the same features as for the unit tests, and `launch` is the smallest test target.
pub(crate) const AS_FOR_UNIT_TESTS: [&str; 2] = ["--workspace", "--test=launch"];

/// Returns a cargo command for building native tests and the programs that they run. All such commands must
/// be created here in order to share the compiled workspace crates.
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
