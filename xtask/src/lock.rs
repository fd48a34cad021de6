//! Named locks of a checkout, which keep two xtask commands from doing the same work at once.

use std::fs::{File, TryLockError};

use anyhow::Context as _;

use crate::{progress, workspace::Workspace};

/// Waits for the lock `name`, which is held until the returned file is dropped. Fails if the file cannot be
/// made.
pub(crate) fn acquire(workspace: &Workspace, name: &str) -> anyhow::Result<File> {
    let file = open(workspace, name)?;
    if let Err(TryLockError::WouldBlock) = file.try_lock() {
        progress::step(format_args!("waiting for another {name} in this checkout"));
        file.lock()
            .with_context(|| format!("waiting for another {name}"))?;
    }
    Ok(file)
}

/// Whether somebody holds the lock `name`. Fails if its file cannot be made.
pub(crate) fn is_held(workspace: &Workspace, name: &str) -> anyhow::Result<bool> {
    Ok(matches!(
        open(workspace, name)?.try_lock_shared(),
        Err(TryLockError::WouldBlock)
    ))
}

fn open(workspace: &Workspace, name: &str) -> anyhow::Result<File> {
    fs_err::create_dir_all(workspace.target())?;
    let path = workspace.target().join(name).with_extension("lock");
    Ok(fs_err::File::create(path)?.into_file())
}
