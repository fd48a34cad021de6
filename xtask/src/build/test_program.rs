//! Builds the native programs that tests run, without compiling anything a second time.

use crate::{children, workspace::Workspace};

/// With the whole workspace and any test target, cargo turns on the features that it turns on for the unit tests, and
/// so reuses their build. `launch` is the smallest test target.
pub(crate) const AS_FOR_UNIT_TESTS: [&str; 2] = ["--workspace", "--test=launch"];

/// Builds `target/debug/NAME`. Fails if the compiler reports errors.
pub(crate) fn build(workspace: &Workspace, name: &str) -> anyhow::Result<()> {
    let mut cargo = workspace.cargo();
    cargo
        .args(["build", "--quiet", "--bin", name])
        .args(AS_FOR_UNIT_TESTS);
    children::run(&format!("building {name}"), &mut cargo)
}
