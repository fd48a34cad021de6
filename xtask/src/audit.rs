//! `cargo xtask audit`: checks the crates in Cargo.lock against the RustSec advisory database, using
//! `cargo deny` and `deny.toml`.
//!
//! This is not part of the test suite, because it needs access to GitHub and its result can change without
//! any change to the code.

use anyhow::ensure;

use crate::{children, workspace::Workspace};

/// Runs the audit and returns `true` if no advisory applies. Returns an error if the check cannot run, so
/// that this is never mistaken for a pass.
pub(crate) fn run(workspace: &Workspace) -> anyhow::Result<bool> {
    let deny = |arguments: &[&str]| {
        let mut cargo = workspace.cargo();
        cargo.arg("deny").args(arguments);
        cargo
    };
    ensure!(
        children::output(&mut deny(&["--version"])).is_some(),
        "nothing was checked: cargo-deny is not installed. Run `cargo install --locked cargo-deny`"
    );
    ensure!(
        children::run_for_status("cargo deny fetch", &mut deny(&["fetch", "db"]))?.success(),
        "nothing was checked: the advisory database cannot be fetched. \
         This command needs git, and access to https://github.com/RustSec/advisory-db"
    );
    let mut check = deny(&["--locked", "check", "advisories"]);
    Ok(children::run_for_status("cargo deny check", &mut check)?.success())
}
