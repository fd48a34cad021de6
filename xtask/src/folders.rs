//! Empties a folder.

use std::{io, path::Path};

use fs_err as fs;

/// Creates `folder`, or removes everything in it.
pub(crate) fn create_empty(folder: &Path) -> io::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    fs::create_dir_all(folder)
}
