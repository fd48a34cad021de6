//! Builds the Worker and the client from an earlier commit, for `--against`.
//!
//! The build steps change over time, so the commit is exported and built with its own xtask. That takes
//! minutes, so the results are cached in `target/against/COMMIT`.

use std::{path::PathBuf, process::Command};

use anyhow::Context as _;
use fs_err as fs;

use crate::{children, lock, progress, workspace::Workspace};

/// The folders to keep from the earlier commit's `target` folder.
const KEPT_FOLDERS: [&str; 2] = ["worker", "client-package"];

/// The built Worker and client of an earlier commit.
#[derive(Debug)]
pub(super) struct EarlierBuild {
    /// The commit's full hash.
    pub(super) commit: String,
    /// The cache folder, which contains the [`KEPT_FOLDERS`].
    pub(super) folder: PathBuf,
}

impl EarlierBuild {
    /// Builds the commit that `revision` refers to, unless its build is cached. Fails if git cannot resolve
    /// the revision or the build fails.
    pub(super) fn for_revision(workspace: &Workspace, revision: &str) -> anyhow::Result<Self> {
        let commit = children::output(
            git(workspace)
                .args(["rev-parse", "--verify", "--quiet", "--end-of-options"])
                .arg(format!("{revision}^{{commit}}")),
        )
        .with_context(|| {
            format!("git finds no commit `{revision}` in this clone; check the name, or fetch it")
        })?;
        let folder = workspace.target().join("against").join(&commit);
        let earlier = Self { commit, folder };
        let _turn = lock::acquire(workspace, "comparison")?;
        if earlier.missing_folders().next().is_some() {
            progress::step(format_args!(
                "building {revision}; this takes several minutes, once"
            ));
            earlier.build(workspace)?;
        }
        progress::step(format_args!("comparing with {}", earlier.folder.display()));
        Ok(earlier)
    }

    fn missing_folders(&self) -> impl Iterator<Item = &'static str> {
        KEPT_FOLDERS
            .into_iter()
            .filter(|name| !self.folder.join(name).exists())
    }

    fn build(&self, workspace: &Workspace) -> anyhow::Result<()> {
        // A failed build leaves this folder behind, so that the next attempt does not recompile everything.
        let source = self.folder.join("source");
        let archive = source.join("source.tar");
        let target = source.join("target");
        fs::create_dir_all(&source)?;
        children::run(
            "exporting the earlier commit",
            git(workspace)
                .args(["archive", "--output"])
                .arg(&archive)
                .arg(&self.commit),
        )?;
        children::run(
            "unpacking the earlier commit",
            Command::new("tar").arg("-xf").arg(&archive).current_dir(&source),
        )?;
        children::run(
            "the build of the earlier commit",
            workspace
                .cargo()
                .args(["xtask", "build", "worker", "client"])
                .current_dir(&source)
                .env("CARGO_TARGET_DIR", &target),
        )?;
        for name in self.missing_folders() {
            fs::rename(target.join(name), self.folder.join(name))?;
        }
        Ok(fs::remove_dir_all(source)?)
    }
}

fn git(workspace: &Workspace) -> Command {
    let mut git = Command::new("git");
    git.current_dir(workspace.root());
    git
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn for_revision_rejects_a_non_commit_revision_and_names_it_in_the_error() {
        for revision in ["no-such-commit", "HEAD:README.md", "--all"] {
            let error = EarlierBuild::for_revision(&Workspace::current(), revision).expect_err(revision);
            assert!(
                error.to_string().contains(&format!("no commit `{revision}`")),
                "{error}"
            );
        }
    }
}
