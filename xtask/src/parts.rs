//! Builds the parts in dependency order. The site includes the client, and its API reference if that was built.

use std::{
    fs::{self, File, TryLockError},
    panic::resume_unwind,
    thread,
};

use anyhow::Context as _;

use crate::{
    agent_build, build, cli::Part, client_build, progress, reference_build, site_build, store_suite_build,
    tools::Tools, workspace::Workspace,
};

/// The descriptor set of the wire types, in the target folder. The tests' clients make their types from it.
const DESCRIPTORS: &str = "descriptors.binpb";

/// How parts are built.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Options {
    /// With test-only features.
    pub(crate) test_build: bool,
    /// Unoptimised.
    pub(crate) debug: bool,
}

/// Builds `parts`, or all served parts if the list is empty. An error names the step that failed.
pub(crate) fn build(
    workspace: &Workspace,
    tools: &Tools,
    parts: &[Part],
    options: Options,
) -> anyhow::Result<()> {
    let _turn = take_turn(workspace)?;
    fs_err::write(
        workspace.target().join(DESCRIPTORS),
        conclave_proto::FILE_DESCRIPTOR_SET,
    )?;
    // Linking and `wasm-opt` take minutes on one core each, so the Worker is built beside the other parts.
    thread::scope(|scope| {
        let worker =
            is_wanted(parts, Part::Worker).then(|| scope.spawn(|| build::worker(workspace, tools, options)));
        let others = build_client_parts(workspace, tools, parts, options);
        if let Some(worker) = worker {
            worker.join().unwrap_or_else(|panic| resume_unwind(panic))?;
        }
        others
    })?;
    progress::step("built");
    Ok(())
}

fn is_wanted(parts: &[Part], served: Part) -> bool {
    parts.is_empty() || parts.contains(&served)
}

/// Builds the client and the parts that contain it.
fn build_client_parts(
    workspace: &Workspace,
    tools: &Tools,
    parts: &[Part],
    options: Options,
) -> anyhow::Result<()> {
    let wanted = |part| is_wanted(parts, part);
    if wanted(Part::Client) || wanted(Part::Site) || wanted(Part::Agent) {
        client_build::client(workspace, tools, options.debug)?;
    }
    if parts.contains(&Part::Agent) {
        agent_build::agent(workspace, tools)?;
    }
    if wanted(Part::Reference) {
        reference_build::reference(workspace, tools)?;
    }
    if wanted(Part::Site) {
        site_build::site(workspace, tools)?;
    }
    if parts.contains(&Part::StoreSuite) {
        store_suite_build::store_suite(workspace)?;
    }
    Ok(())
}

/// Builds the worker's test variant in its own folder. An error names the step that failed.
pub(crate) fn build_test_worker(workspace: &Workspace, tools: &Tools) -> anyhow::Result<()> {
    let options = Options {
        test_build: true,
        debug: false,
    };
    build(workspace, tools, &[Part::Worker], options)
}

/// Whether a build is running in this checkout. Fails if the lock file cannot be opened.
pub(crate) fn is_building(workspace: &Workspace) -> anyhow::Result<bool> {
    Ok(matches!(
        lock_file(workspace)?.try_lock_shared(),
        Err(TryLockError::WouldBlock)
    ))
}

fn lock_file(workspace: &Workspace) -> anyhow::Result<File> {
    let folder = workspace.target();
    fs::create_dir_all(&folder)?;
    let path = folder.join("build.lock");
    File::create(&path).with_context(|| format!("making {}", path.display()))
}

/// Waits for the checkout's build lock. Concurrent builds would write the same files.
fn take_turn(workspace: &Workspace) -> anyhow::Result<File> {
    let lock = lock_file(workspace)?;
    if let Err(TryLockError::WouldBlock) = lock.try_lock() {
        progress::step("waiting for another build in this checkout");
        lock.lock().context("waiting for another build")?;
    }
    Ok(lock)
}
