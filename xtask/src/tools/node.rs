//! Finds a Node executable: the pinned one from the `node` npm package, or else the system's if it is new
//! enough.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::Context as _;

use super::{NODE_VERSION_MIN, ToolStatus, Version};
use crate::{children, workspace::Workspace};

/// The path of the Node executable from the `node` npm package, relative to the root.
const NPM_NODE_PATH: &str = "node_modules/node/bin/node";

/// A Node installation that meets the minimum version.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub(super) program: PathBuf,
    /// A `PATH` value in which this Node installation takes precedence.
    pub(super) path: OsString,
}

/// Finds a Node installation that meets the minimum version. Fails if Node is missing or too old.
pub(super) fn find(workspace: &Workspace) -> anyhow::Result<Node> {
    let brought = workspace.path(NPM_NODE_PATH);
    let (program, version) = find_preferred(&brought).with_context(|| {
        format!("Node is missing: install Node {NODE_VERSION_MIN} or newer, or any Node with npm, which can then install a newer Node")
    })?;
    anyhow::ensure!(
        version >= NODE_VERSION_MIN,
        "Node {version} is too old and the npm package `node` did not provide a newer one ({}); install Node {NODE_VERSION_MIN} or newer",
        brought.display()
    );
    let mut folders = Vec::new();
    if program == brought {
        folders.extend(brought.parent().map(Path::to_owned));
    }
    folders.extend(std::env::split_paths(
        &std::env::var_os("PATH").unwrap_or_default(),
    ));
    Ok(Node {
        path: std::env::join_paths(folders)
            .context("a folder name has a character that PATH does not allow")?,
        program,
    })
}

/// Reports the installed Node version.
pub(super) fn check_installed(workspace: &Workspace) -> ToolStatus {
    let best = find_preferred(&workspace.path(NPM_NODE_PATH));
    let fits = best
        .as_ref()
        .is_some_and(|(_, version)| *version >= NODE_VERSION_MIN);
    ToolStatus {
        name: "node",
        wanted: format!(">= {NODE_VERSION_MIN}"),
        found: best.map(|(program, version)| format!("{version} ({})", program.display())),
        remedy: (!fits).then(|| {
            format!("npm install, which installs Node, or install Node {NODE_VERSION_MIN} or newer")
        }),
    }
}

/// Returns the path and version of the Node executable to use. Prefers the one from the npm package, because
/// CI has run the tests only on that version.
fn find_preferred(npm_node: &Path) -> Option<(PathBuf, Version)> {
    [npm_node, Path::new("node")]
        .into_iter()
        .find_map(|program| Some((program.to_owned(), version(program)?)))
}

fn version(program: &Path) -> Option<Version> {
    children::output(Command::new(program).arg("--version")).and_then(|text| Version::parse(&text))
}
