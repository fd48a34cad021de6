//! A second workspace in `target/mutants`, in which crates can be patched and built.
//!
//! The crates to patch are copies. Everything else is a link into the checkout, and the build cache is
//! shared, so cargo compiles only the copies and the crates that depend on them. The copies have a different
//! version number. That changes the file names of all those artifacts, so a normal build can never pick one
//! up.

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

/// Every mutant compiles some of these again, so they keep their incremental cache when the other crates have
/// none.
const RECOMPILED: [&str; 3] = ["conclave-conversation", "conclave-topiclog", "conclave-sim"];

const VERSION: &str = "\nversion.workspace = true";
const MUTANT_VERSION: &str = "\nversion = \"0.0.0-mutant\"";

pub(super) struct Sandbox<'a> {
    workspace: &'a Workspace,
    pub(super) root: PathBuf,
    /// Makes a second run wait for this one.
    _lock: File,
}

impl<'a> Sandbox<'a> {
    /// Replaces the sandbox of any earlier run. `crates` are the folders to copy, such as `crates/topiclog`.
    pub(super) fn create(workspace: &'a Workspace, crates: &BTreeSet<&Path>) -> anyhow::Result<Self> {
        let root = workspace.target().join("mutants");
        fs::create_dir_all(&root)?;
        let lock = lock::acquire(workspace, "mutant-run")?;
        fs::remove_dir_all(&root)?;
        // Cargo writes the new version numbers into the lock file.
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

    /// A cargo command that uses the checkout's build cache but puts finished programs into the sandbox.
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
        // `fs::copy` keeps the old time on some systems. Cargo would then reuse the last mutant of an earlier
        // run.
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
