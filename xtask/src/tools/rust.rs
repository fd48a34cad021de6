//! Installs missing parts of the Rust toolchain: targets, rustfmt and clippy.

use std::{fs, process::Command};

use super::{ToolStatus, WASM_TARGET};
use crate::{children, lock, progress, workspace::Workspace};

/// The required rustup components, each with the cargo command it provides.
const COMPONENTS: &[(&str, &str)] = &[("rustfmt", "fmt"), ("clippy", "clippy")];

/// Adds a target if the toolchain lacks it. Fails if rustup cannot add it.
pub(crate) fn install_target(workspace: &Workspace, target: &str) -> anyhow::Result<()> {
    if has_target(workspace, target) {
        return Ok(());
    }
    rustup_add(workspace, "target", target)
}

/// Adds one of [`COMPONENTS`] if the toolchain lacks it. Fails if rustup cannot add it.
pub(crate) fn install_component(workspace: &Workspace, name: &str) -> anyhow::Result<()> {
    let is_missing =
        |(component, command): &(&str, &str)| *component == name && !has_command(workspace, command);
    if COMPONENTS.iter().any(is_missing) {
        rustup_add(workspace, "component", name)?;
    }
    Ok(())
}

/// Reports whether the target and components are installed.
pub(super) fn check_installed(workspace: &Workspace) -> Vec<ToolStatus> {
    let there = has_target(workspace, WASM_TARGET);
    let target = ToolStatus {
        name: "rust target",
        wanted: WASM_TARGET.to_owned(),
        found: there.then(|| WASM_TARGET.to_owned()),
        remedy: (!there).then(|| format!("rustup target add {WASM_TARGET}")),
    };
    let components = COMPONENTS.iter().map(|(component, command)| {
        let there = has_command(workspace, command);
        ToolStatus {
            name: component,
            wanted: "the toolchain's".to_owned(),
            found: there.then(|| "the toolchain's".to_owned()),
            remedy: (!there).then(|| format!("rustup component add {component}")),
        }
    });
    std::iter::once(target).chain(components).collect()
}

fn rustup_add(workspace: &Workspace, kind: &str, name: &str) -> anyhow::Result<()> {
    // Parallel steps of one run may add components concurrently, and rustup does no locking of its own.
    let _turn = lock::acquire(workspace, "rustup")?;
    progress::step(format_args!("adding the Rust {kind} {name}"));
    children::run(
        &format!("rustup {kind} add {name}"),
        Command::new("rustup")
            .args([kind, "add", name])
            .current_dir(workspace.root()),
    )
    .map_err(|error| {
        error.context(format!(
            "the Rust {kind} {name} is missing and could not be added; add it the way Rust was installed here"
        ))
    })
}

fn has_command(workspace: &Workspace, command: &str) -> bool {
    let mut cargo = Command::new("cargo");
    children::output(cargo.args([command, "--version"]).current_dir(workspace.root())).is_some()
}

/// Whether `target` is installed. Looks for its standard library directly, because the target may not have
/// been installed with rustup.
fn has_target(workspace: &Workspace, target: &str) -> bool {
    let mut rustc = Command::new("rustc");
    rustc
        .args(["--print", "target-libdir", "--target", target])
        .current_dir(workspace.root());
    let Some(folder) = children::output(&mut rustc) else {
        return false;
    };
    let is_core = |file: fs::DirEntry| file.file_name().to_string_lossy().starts_with("libcore-");
    fs::read_dir(folder).is_ok_and(|mut files| files.any(|file| file.is_ok_and(is_core)))
}
