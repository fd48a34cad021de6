//! Paths in the checkout. All other modules get their paths from here.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

/// The root of the checkout and the folders that commands write below it.
#[derive(Clone, Debug)]
pub(crate) struct Workspace {
    root: PathBuf,
    /// Whether cargo may compile incrementally.
    is_incremental: bool,
}

impl Workspace {
    /// The checkout this program was built from.
    pub(crate) fn current() -> Self {
        let manifest = Path::new(env!("CARGO_MANIFEST_DIR"));
        Self {
            root: manifest.parent().unwrap_or(manifest).to_owned(),
            is_incremental: true,
        }
    }

    /// The same checkout, in which cargo compiles without its incremental cache. Filling that cache makes the
    /// first build of a crate almost twice as slow, and pays only after small edits.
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

    /// A path below the root.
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
            // With huge pages, rustc's allocator causes less than half the page faults (decision 0044).
            command.env("MALLOC_CONF", "thp:always,metadata_thp:always");
        }
        if !self.is_incremental {
            command.env("CARGO_PROFILE_DEV_INCREMENTAL", "false");
        }
        command
    }
}
