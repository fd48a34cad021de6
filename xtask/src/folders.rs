//! A helper for creating empty folders.

use std::{io, path::Path};

use fs_err as fs;

/// Creates `folder`, or empties it if it already exists.
pub(crate) fn create_empty(folder: &Path) -> io::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    fs::create_dir_all(folder)
}
