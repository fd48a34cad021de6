//! Builds the parts in dependency order. The site includes the client, and also the client's API reference if
//! it has been built.

use super::{Options, agent, client, reference, site, store_suite, wasm, worker};
use crate::{cli::Part, lock, progress, threads::run_in_parallel, tools::Tools, workspace::Workspace};

/// The name of the lock that prevents concurrent builds, which would write to the same files.
const LOCK: &str = "build";

/// Builds `parts`, or every part that a deployment serves if the list is empty. An error names the step that
/// failed.
pub(crate) fn parts(
    workspace: &Workspace,
    tools: &Tools,
    parts: &[Part],
    options: Options,
) -> anyhow::Result<()> {
    let _turn = lock::acquire(workspace, LOCK)?;
    // Build the Worker in parallel with the other parts, because linking and `wasm-opt` each take minutes on
    // a single core.
    let build_worker = || {
        if !is_wanted(parts, Part::Worker) {
            return Ok(());
        }
        build_preserving_release(workspace, options.worker_folder(), options, |options| {
            worker::build(workspace, tools, options)
        })
    };
    let (worker, others) = run_in_parallel(build_worker, || {
        build_client_parts(workspace, tools, parts, options)
    });
    worker.and(others)?;
    progress::step("built");
    Ok(())
}

/// Runs `build` for the part `name`. If a release build of the same sources already exists, it is kept
/// instead of being replaced by a debug build.
fn build_preserving_release(
    workspace: &Workspace,
    name: &str,
    mut options: Options,
    build: impl FnOnce(Options) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let released = wasm::sources_stamp(workspace, &format!("{name}-released"))?;
    options.debug &= !released.is_up_to_date(&[]);
    released.invalidate()?;
    build(options)?;
    if options.debug { Ok(()) } else { released.save() }
}

fn is_wanted(parts: &[Part], served: Part) -> bool {
    parts.is_empty() || parts.contains(&served)
}

/// Builds the client, and then the parts that contain it.
fn build_client_parts(
    workspace: &Workspace,
    tools: &Tools,
    parts: &[Part],
    options: Options,
) -> anyhow::Result<()> {
    let wanted = |part| is_wanted(parts, part);
    if [Part::Client, Part::Site, Part::Agent, Part::Reference]
        .into_iter()
        .any(wanted)
    {
        build_preserving_release(workspace, "client", options, |mut options| {
            // Keep the client's test features only in a debug build, where the client and the Worker are
            // compiled by one cargo command. A release build of the client never includes the store test
            // suite.
            options.test_build &= options.debug;
            client::build(workspace, tools, options)
        })?;
    }
    if parts.contains(&Part::Agent) {
        agent::build(workspace, tools)?;
    }
    if wanted(Part::Reference) {
        reference::build(workspace, tools)?;
    }
    if wanted(Part::Site) {
        site::build(workspace, tools)?;
    }
    if parts.contains(&Part::StoreSuite) {
        store_suite::build(workspace, options)?;
    }
    Ok(())
}

/// Whether a build is running in this checkout. Fails if the lock file cannot be opened.
pub(crate) fn is_building(workspace: &Workspace) -> anyhow::Result<bool> {
    lock::is_held(workspace, LOCK)
}
