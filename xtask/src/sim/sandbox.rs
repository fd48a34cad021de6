//! A second workspace in `target/mutants`, in which crates can be patched and built.
//!
//! The crates to patch are copied. Everything else is a symlink into the checkout, and the build cache is
//! shared, so cargo compiles only the copies and the crates that depend on them. The copies have a different
//! version number, which changes the file names of all those artifacts so that a normal build can never pick
//! one up.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use super::PROGRAM;
use crate::{
    build::{
        UNOPTIMISED_ENGINE,
        test_program::{self, AS_FOR_UNIT_TESTS},
    },
    children, lock,
    workspace::Workspace,
};

/// The crates that keep their incremental cache even when it is disabled for the others, because every mutant
/// recompiles some of them.
const RECOMPILED: [&str; 3] = ["conclave-conversation", "conclave-topiclog", "conclave-sim"];

const VERSION: &str = "\nversion.workspace = true";
const MUTANT_VERSION: &str = "\nversion = \"0.0.0-mutant\"";

pub(super) struct Sandbox<'a> {
    workspace: &'a Workspace,
    pub(super) root: PathBuf,
    /// The lock that makes a concurrent mutant run wait until this one finishes.
    _lock: File,
}

impl<'a> Sandbox<'a> {
    /// Creates the sandbox, replacing any left by an earlier run. `crates` are the folders to copy, such as
    /// `crates/topiclog`.
    pub(super) fn create(workspace: &'a Workspace, crates: &BTreeSet<&Path>) -> anyhow::Result<Self> {
        let root = workspace.target().join("mutants");
        fs::create_dir_all(&root)?;
        let lock = lock::acquire(workspace, "mutant-run")?;
        fs::remove_dir_all(&root)?;
        // Copy the lock file too, because cargo writes the new version numbers into it.
        let copied = crates.iter().copied().chain([Path::new("Cargo.lock")]);
        let copied: Vec<_> = copied.map(|path| workspace.path(path)).collect();
        mirror(workspace.root(), &root, &copied)?;
        for folder in crates {
            let path = root.join(folder).join("Cargo.toml");
            let manifest = fs::read_to_string(&path)?;
            anyhow::ensure!(
                manifest.contains(VERSION),
                "cannot change the version in {path:?}"
            );
            fs::write(path, manifest.replace(VERSION, MUTANT_VERSION))?;
        }
        Ok(Self {
            workspace,
            root,
            _lock: lock,
        })
    }

    /// Returns a cargo command that uses the checkout's build cache but writes the final binaries into the
    /// sandbox.
    pub(super) fn cargo(&self, command: &str) -> Command {
        let mut cargo = test_program::cargo(self.workspace);
        cargo
            .current_dir(&self.root)
            .env("CARGO_BUILD_BUILD_DIR", self.workspace.target())
            .env("CARGO_TARGET_DIR", self.root.join("target"))
            .args([command, "--quiet", UNOPTIMISED_ENGINE])
            .args(RECOMPILED.map(|name| format!("--config=profile.dev.package.{name}.incremental=true")));
        cargo
    }

    /// Builds the simulation and returns the program's path.
    pub(super) fn build_simulation(&self) -> anyhow::Result<PathBuf> {
        let mut cargo = self.cargo("build");
        children::run(
            "the build",
            cargo.args(["--bin", PROGRAM]).args(AS_FOR_UNIT_TESTS),
        )?;
        Ok(self.root.join("target/debug").join(PROGRAM))
    }
}

/// Recreates `from` at `to`, with copies of the paths in `copied` and links to the rest.
fn mirror(from: &Path, to: &Path, copied: &[PathBuf]) -> std::io::Result<()> {
    if !copied
        .iter()
        .any(|path| path.starts_with(from) || from.starts_with(path))
    {
        return symlink(from, to);
    }
    if from.is_file() {
        // Avoid `fs::copy`, which preserves the modification time on some systems. Cargo would then reuse the
        // build of the last mutant from an earlier run.
        return fs::write(to, fs::read(from)?);
    }
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        if name != "target" && !name.to_string_lossy().starts_with('.') {
            mirror(&from.join(&name), &to.join(&name), copied)?;
        }
    }
    Ok(())
}
