//! `cargo xtask audit`: looks up the locked crates in the RustSec advisory database, with `cargo deny` and
//! `deny.toml`.
//!
//! It is no part of the tests, because it needs GitHub, and its result changes without a change of the code.

use anyhow::ensure;

use crate::{children, workspace::Workspace};

/// Returns whether no advisory applies. Fails if the check cannot run, which must never look like a pass.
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
