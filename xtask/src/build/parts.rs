//! Builds the parts in dependency order. The site includes the client, and its API reference if that was
//! built.

use super::{Options, agent, client, reference, site, store_suite, wasm, worker};
use crate::{cli::Part, lock, progress, threads::run_in_parallel, tools::Tools, workspace::Workspace};

/// Two builds at once would write the same files.
const LOCK: &str = "build";

/// Builds `parts`, or all served parts if the list is empty. An error names the step that failed.
pub(crate) fn parts(
    workspace: &Workspace,
    tools: &Tools,
    parts: &[Part],
    options: Options,
) -> anyhow::Result<()> {
    let _turn = lock::acquire(workspace, LOCK)?;
    // Linking and `wasm-opt` take minutes on one core each, so the Worker is built beside the other parts.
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

/// Runs the `build` of the part `name`. A release build of the same sources is never replaced by a quick one:
/// it is better, and it is ready.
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
            // Only a quick build shares its command with the Worker's. A release build never has the store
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
