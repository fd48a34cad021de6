//! Puts the descriptor set of the wire types beside the builds. The tests' clients make their types from it.

use crate::workspace::Workspace;

/// Copies the set, unless the copy is current: a running test may be reading it.
pub(crate) fn copy(workspace: &Workspace) -> anyhow::Result<()> {
    let set = fs_err::read(workspace.path("proto/src/generated/descriptors.binpb"))?;
    let target = workspace.target().join("descriptors.binpb");
    if !fs_err::read(&target).is_ok_and(|old| old == set) {
        fs_err::write(target, set)?;
    }
    Ok(())
}
