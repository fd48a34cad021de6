//! Paths in the checkout. All other modules get their paths from here.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

/// A checkout of the repository, which provides paths and cargo commands for it.
#[derive(Clone, Debug)]
pub(crate) struct Workspace {
    root: PathBuf,
    /// Whether cargo may compile incrementally.
    is_incremental: bool,
}

impl Workspace {
    /// Returns the checkout that this program was built from.
    pub(crate) fn current() -> Self {
        let manifest = Path::new(env!("CARGO_MANIFEST_DIR"));
        Self {
            root: manifest.parent().unwrap_or(manifest).to_owned(),
            is_incremental: true,
        }
    }

    /// Returns the same workspace with incremental compilation disabled. Filling the incremental cache makes
    /// a crate's first build almost twice as slow, and only pays off after small edits.
    pub(crate) fn without_incremental_cache(self) -> Self {
        Self {
            is_incremental: false,
            ..self
        }
    }

    /// Returns the folder that contains the root `Cargo.toml`.
    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    /// Resolves `relative` against the root of the checkout.
    pub(crate) fn path(&self, relative: impl AsRef<Path>) -> PathBuf {
        self.root.join(relative)
    }

    /// Returns cargo's target folder, which contains all generated files.
    pub(crate) fn target(&self) -> PathBuf {
        self.root.join("target")
    }

    /// Returns a cargo command for this checkout and its target folder.
    pub(crate) fn cargo(&self) -> Command {
        let mut command = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        command
            .current_dir(self.root())
            .env("CARGO_TARGET_DIR", self.target());
        if cfg!(target_os = "linux") && env::var_os("MALLOC_CONF").is_none() {
            // With huge pages, rustc's allocator causes fewer than half as many page faults (decision 0044).
            command.env("MALLOC_CONF", "thp:always,metadata_thp:always");
        }
        if !self.is_incremental {
            command.env("CARGO_PROFILE_DEV_INCREMENTAL", "false");
        }
        command
    }
}
