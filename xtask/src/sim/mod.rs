//! `cargo xtask sim`: runs a simulation, or checks that the simulations detect the [`mutants`].

pub(crate) mod mutants;
mod sandbox;

use crate::{children, cli::SimCommand, progress, workspace::Workspace};

/// The name of the package and binary that contain the simulations.
const PROGRAM: &str = "conclave-sim";

/// Runs a `sim` subcommand. Returns whether every seed passed, or whether every mutant was detected.
///
/// # Errors
///
/// Fails if the simulation cannot be started or a patch does not apply.
pub(crate) fn run(workspace: &Workspace, command: &SimCommand) -> anyhow::Result<bool> {
    let (name, passed_on) = match command {
        SimCommand::Backend(passed_on) => ("backend", passed_on),
        SimCommand::Conversation(passed_on) => ("conversation", passed_on),
        SimCommand::Load(passed_on) => ("load", passed_on),
        SimCommand::Mutants { names } => return mutants::run(workspace, names),
    };
    progress::step("building the simulation");
    let mut cargo = workspace.cargo();
    cargo
        .args([
            "run",
            "--quiet",
            "--profile=sim",
            "--package",
            PROGRAM,
            "--",
            name,
        ])
        .args(&passed_on.options);
    Ok(children::run_for_status("the simulation", &mut cargo)?.success())
}
