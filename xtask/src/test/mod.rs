//! `cargo xtask test`: runs the test layers in order and prints a summary line.
//!
//! - [`unit`]: checks that need no runtime;
//! - [`node_layers`]: the layers that use Node's test runner;
//! - [`chromium`]: finds the browser;
//! - [`counts`]: parses the runners' results.

pub(crate) mod chromium;
mod counts;
mod node_layers;
mod unit;

use std::{io::Write as _, path::PathBuf};

use self::counts::Counts;
use crate::{
    children,
    cli::{Layer, Part, TestArguments},
    parts::{self, Options},
    progress, release,
    tools::{self, Tools},
    workspace::Workspace,
};

/// Passes the path of a Python with grpcio and mcp to the tests.
const PYTHON_VARIABLE: &str = "CONCLAVE_PYTHON";

/// Passes the path of the tonic client to the tests.
const TONIC_VARIABLE: &str = "CONCLAVE_TONIC_CALLER";

/// The name of the tonic client's package and binary.
const TONIC_PACKAGE: &str = "conclave-tonic-caller";

/// Tells the tests where the program with the history checkers is.
const SIM_VARIABLE: &str = "CONCLAVE_SIM";

/// All layers in run order, with the fastest feedback first.
const ALL: &[Layer] = &[
    Layer::Unit,
    Layer::Platform,
    Layer::Clients,
    Layer::Browser,
    Layer::Agents,
    Layer::Release,
];

/// Runs every requested layer, even after a failure, and returns whether all passed. Fails if the tools cannot be
/// installed.
pub(crate) fn run(workspace: &Workspace, arguments: &TestArguments) -> anyhow::Result<bool> {
    let tools = Tools::ready(workspace)?;
    let filter = arguments.filter.as_deref();
    let asked: &[Layer] = if arguments.layers.is_empty() {
        ALL
    } else {
        &arguments.layers
    };
    let mut summary = Vec::new();
    let mut is_built = false;
    for layer in ALL.iter().copied().filter(|layer| asked.contains(layer)) {
        let counts = if layer == Layer::Unit {
            unit::run(workspace, &tools, filter)
        } else {
            prepare(workspace, &tools, &mut is_built)
                .and_then(|()| run_in_node(workspace, &tools, layer, filter))
        };
        let counts = counts.unwrap_or_else(|error| {
            progress::failure(&error);
            Counts::default().at_least_one_failure()
        });
        progress::step(format_args!("{}: {counts}", name(layer)));
        summary.push((layer, counts));
    }
    let total: Counts = summary.iter().map(|(_, counts)| *counts).sum();
    let mut output = std::io::stdout().lock();
    for (layer, counts) in &summary {
        writeln!(output, "{}: {counts}", name(*layer))?;
    }
    writeln!(output, "{total}")?;
    output.flush()?;
    if total.passed + total.failed == 0 {
        progress::step("no test ran");
    }
    Ok(total.failed == 0 && total.passed > 0)
}

/// Builds the tonic test client and returns its path.
fn build_tonic_caller(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    progress::step("building the tonic client");
    let what = "cargo build of the tonic client";
    children::run(
        what,
        workspace
            .cargo()
            .args(["build", "--quiet", "--package", TONIC_PACKAGE]),
    )?;
    Ok(workspace.target().join("debug").join(TONIC_PACKAGE))
}

/// Builds `conclave-sim`, whose checkers judge the histories that the tests record.
fn build_history_checker(workspace: &Workspace) -> anyhow::Result<PathBuf> {
    progress::step("building the history checker");
    // With the whole workspace and a test target, Cargo picks the unit layer's features and reuses that build.
    let arguments = [
        "build",
        "--quiet",
        "--workspace",
        "--bin=conclave-sim",
        "--test=backend",
    ];
    children::run(
        "cargo build of the history checker",
        workspace.cargo().args(arguments),
    )?;
    Ok(workspace.target().join("debug/conclave-sim"))
}

fn name(layer: Layer) -> &'static str {
    match layer {
        Layer::Unit => "unit",
        Layer::Platform => "platform",
        Layer::Clients => "clients",
        Layer::Browser => "browser",
        Layer::Agents => "agents",
        Layer::Release => "release",
    }
}

/// Builds all parts and the worker's test variant, once for all layers.
fn prepare(workspace: &Workspace, tools: &Tools, is_built: &mut bool) -> anyhow::Result<()> {
    if !*is_built {
        parts::build(workspace, tools, &[], Options::default())?;
        parts::build_test_worker(workspace, tools)?;
        *is_built = true;
    }
    Ok(())
}

fn run_in_node(
    workspace: &Workspace,
    tools: &Tools,
    layer: Layer,
    filter: Option<&str>,
) -> anyhow::Result<Counts> {
    let variables = match layer {
        Layer::Browser => {
            parts::build(workspace, tools, &[Part::StoreSuite], Options::default())?;
            vec![(chromium::CHROMIUM_VARIABLE, chromium::find_or_install()?)]
        }
        Layer::Agents => {
            parts::build(
                workspace,
                tools,
                &[Part::Agent, Part::StoreSuite],
                Options::default(),
            )?;
            vec![
                (chromium::CHROMIUM_VARIABLE, chromium::find_or_install()?),
                (PYTHON_VARIABLE, tools::python::with_packages(workspace)?),
            ]
        }
        Layer::Release => {
            release::for_tests(workspace, tools)?;
            vec![(chromium::CHROMIUM_VARIABLE, chromium::find_or_install()?)]
        }
        Layer::Clients => vec![
            (PYTHON_VARIABLE, tools::python::with_packages(workspace)?),
            (TONIC_VARIABLE, build_tonic_caller(workspace)?),
        ],
        Layer::Platform => vec![(SIM_VARIABLE, build_history_checker(workspace)?)],
        Layer::Unit => Vec::new(),
    };
    node_layers::run(workspace, tools, name(layer), filter, variables)
}
