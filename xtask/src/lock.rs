//! Named file locks that prevent two xtask commands in the same checkout from doing the same work
//! concurrently.

use std::fs::{File, TryLockError};

use anyhow::Context as _;

use crate::{progress, workspace::Workspace};

/// Blocks until the lock `name` is acquired. The lock is held until the returned file is dropped. Fails if
/// the lock file cannot be created.
pub(crate) fn acquire(workspace: &Workspace, name: &str) -> anyhow::Result<File> {
    let file = open(workspace, name)?;
    if let Err(TryLockError::WouldBlock) = file.try_lock() {
        progress::step(format_args!("waiting for another {name} in this checkout"));
        file.lock()
            .with_context(|| format!("waiting for another {name}"))?;
    }
    Ok(file)
}

/// Returns whether the lock `name` is currently held. Fails if the lock file cannot be created.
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
