//! Builds the static site in `target/site`, with the script in `www/build`.

use fs_err as fs;

use crate::{children, folders::create_empty, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The site's folder in `target`.
const SITE_FOLDER: &str = "site";

/// The script that generates the site.
const SCRIPT: &str = "www/build/main.mjs";

/// The site's own sources, and the files that it renders as documentation.
pub(crate) const SOURCES: &[&str] = &[
    "www",
    "docs",
    "apps/cli/monitoring",
    "README.md",
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
    "apps/agent/README.md",
    "apps/agent/CHANGELOG.md",
    "apps/cli/README.md",
    "apps/cli/CHANGELOG.md",
    "apps/gateway/README.md",
    "apps/gateway/CHANGELOG.md",
    "tests/README.md",
    "tests/bench/README.md",
    "web-client/README.md",
    "web-client/CHANGELOG.md",
];

/// Additional inputs that trigger a rebuild of the site, but that `cargo xtask dev` does not watch.
const INPUTS: &[&str] = &[
    // Not watched, because a running example writes files here, and restarting the server would close the
    // example's streams.
    "examples",
    "package-lock.json",
    "target/stamps/client",
    "target/stamps/reference",
    "xtask/src/build/site.rs",
];

/// Builds the site unless its inputs are unchanged. Build the client first. An error names the step that
/// failed.
pub(super) fn build(workspace: &Workspace, tools: &Tools) -> anyhow::Result<()> {
    let site = workspace.target().join(SITE_FOLDER);
    let stamp = Stamp::new(workspace, "site", &[SOURCES, INPUTS].concat(), &[])?;
    if stamp.is_up_to_date(&[&site]) {
        return Ok(());
    }
    stamp.invalidate()?;
    progress::step("building the site");
    children::run(
        "checking the site's types",
        tools.tsc()?.args(["--noEmit", "--project", "www/tsconfig.json"]),
    )?;
    // Build in another folder and swap at the end, so that a partial site is never served.
    let next = workspace.target().join(format!("{SITE_FOLDER}-next"));
    create_empty(&next)?;
    children::run(
        "writing the site's pages",
        tools.node().arg(workspace.path(SCRIPT)).arg("--out").arg(&next),
    )?;
    create_empty(&site)?;
    fs::rename(&next, &site)?;
    stamp.save()
}
