//! Puts the descriptor set of the wire types into the target folder. The tests' clients make their types from it.
//!
//! The build script of `conclave-proto` writes the set. xtask copies that file, and so need not compile the crate.

use std::path::{Path, PathBuf};

use crate::{tools::WASM_TARGET, workspace::Workspace};

const FILE: &str = "descriptors.binpb";

/// Copies the set of the latest WebAssembly build, if there is one. Fails if it cannot be written.
pub(crate) fn copy(workspace: &Workspace) -> anyhow::Result<()> {
    // Cargo runs the script again after each change of a `.proto` file, so the newest output is the current one.
    let newest = entries(&workspace.target().join(WASM_TARGET))
        .flat_map(|profile| entries(&profile.join("build")))
        .map(|package| package.join("out").join(FILE))
        .filter_map(|file| Some((file.metadata().ok()?.modified().ok()?, file)))
        .max();
    if let Some((_, file)) = newest {
        let (set, target) = (fs_err::read(file)?, workspace.target().join(FILE));
        // A running test may be reading the file.
        if !fs_err::read(&target).is_ok_and(|old| old == set) {
            fs_err::write(target, set)?;
        }
    }
    Ok(())
}

/// The paths in `folder`, or none if it cannot be read.
fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = folder.read_dir().into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}
