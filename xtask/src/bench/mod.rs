//! `cargo xtask bench`: compares Conclave with baselines ("floors") and updates docs/benchmarks.md.
//!
//! - [`figure`]: one result;
//! - [`machine`]: describes the machine;
//! - [`page`]: writes the tables of docs/benchmarks.md.
//!
//! A benchmark *family* is a program that prints one JSON result per line. Most are scripts in `tests/bench/` that start a
//! deployment through xtask, as the tests do. `conversation` is its crate's cargo bench, and `verification` is a script
//! that runs a WebAssembly module.

mod figure;
mod machine;
mod page;

use std::{
    io::{BufRead as _, BufReader},
    process::Stdio,
};

use anyhow::Context as _;
use figure::Figure;

use crate::{
    build::{self, Options, WasmCrate, gateway},
    children,
    cli::{BenchArguments, Family, Part},
    progress, release,
    tools::{Tools, browsers::Browser},
    workspace::Workspace,
};

/// Passes the path of the `conclave-bench-verification` module to the scripts.
const FIGURES_VARIABLE: &str = "CONCLAVE_FIGURES";

/// The page the figures are written to.
const PAGE: &str = "docs/benchmarks.md";

impl Family {
    /// Returns the name of the family's script and table.
    fn name(self) -> &'static str {
        match self {
            Self::Publish => "publish",
            Self::Query => "query",
            Self::Limits => "limits",
            Self::Growth => "growth",
            Self::Archive => "archive",
            Self::Streams => "streams",
            Self::Sockets => "sockets",
            Self::Attacks => "attacks",
            Self::Verification => "verification",
            Self::Strangers => "strangers",
            Self::Trips => "trips",
            Self::Approvals => "approvals",
            Self::Node => "node",
            Self::Objects => "objects",
            Self::Start => "start",
            Self::Conversation => "conversation",
            Self::Browser => "browser",
        }
    }

    /// Whether the family needs the worker's test build.
    fn needs_test_worker(self) -> bool {
        matches!(self, Self::Streams | Self::Trips)
    }

    /// Returns the parts that must be built first.
    fn parts(self) -> &'static [Part] {
        match self {
            Self::Conversation | Self::Verification | Self::Start => &[],
            Self::Publish
            | Self::Query
            | Self::Limits
            | Self::Growth
            | Self::Archive
            | Self::Streams
            | Self::Sockets
            | Self::Attacks => &[Part::Worker],
            Self::Approvals | Self::Objects => &[Part::Worker, Part::Client],
            Self::Browser | Self::Strangers | Self::Trips | Self::Node => {
                &[Part::Worker, Part::Client, Part::Site]
            }
        }
    }
}

/// Runs the requested families and returns whether every goal was met. Fails if a build, a benchmark or the page update
/// fails.
pub(crate) fn run(workspace: &Workspace, arguments: &BenchArguments) -> anyhow::Result<bool> {
    let tools = Tools::ready_for_all_tests(workspace)?;
    for family in &arguments.families {
        if !family.parts().is_empty() {
            build::parts(workspace, &tools, family.parts(), Options::default())?;
            gateway::for_dev(workspace)?;
        }
        if *family == Family::Start {
            release::for_tests(workspace, &tools, Options::default())?;
        }
        if family.needs_test_worker() {
            build::parts(workspace, &tools, &[Part::Worker], Options::default().for_tests())?;
        }
    }
    let mut are_met = true;
    for family in &arguments.families {
        let (name, before) = (family.name(), machine::load());
        let figures = measure(workspace, &tools, *family, arguments.quick)
            .with_context(|| format!("measuring {name}"))?;
        are_met &= figures.iter().all(Figure::is_good_enough);
        println!("\n{}", page::table(&figures));
        if arguments.quick {
            continue;
        }
        let path = workspace.path(PAGE);
        let text = fs_err::read_to_string(&path)?;
        let section = format!(
            "{}\n\n{}",
            machine::described(workspace, &before),
            page::table(&figures)
        );
        let written = page::replace(&text, name, &section)?;
        fs_err::write(&path, written)?;
        progress::step(format_args!("{name} is written to {PAGE}"));
    }
    Ok(are_met)
}

fn measure(workspace: &Workspace, tools: &Tools, family: Family, quick: bool) -> anyhow::Result<Vec<Figure>> {
    let name = family.name();
    progress::step(format_args!("bench {name}"));
    let mut command;
    if matches!(family, Family::Conversation) {
        command = workspace.cargo();
        command.args(["bench", "--quiet", "--package", "conclave-conversation"]);
        command.args(["--bench", name, "--"]);
    } else {
        command = tools.node();
        command.arg(workspace.path(format!("tests/bench/{name}.mjs")));
    }
    if matches!(family, Family::Verification | Family::Browser | Family::Strangers) {
        command.env(
            FIGURES_VARIABLE,
            WasmCrate::FIGURES.compile(workspace, Options::default())?,
        );
    }
    if matches!(
        family,
        Family::Browser | Family::Strangers | Family::Trips | Family::Node
    ) {
        command.env(Browser::Chromium.variable(), Browser::Chromium.find_or_install()?);
    }
    command.args(quick.then_some("--quick")).stdout(Stdio::piped());
    let mut running = children::start(&mut command)?;
    let output = running
        .child()
        .stdout
        .take()
        .context("the script's output cannot be read")?;
    let mut figures = Vec::new();
    for line in BufReader::new(output).lines() {
        let figure = Figure::read(&line?)?;
        progress::step(&figure);
        figures.push(figure);
    }
    let status = running.child().wait()?;
    anyhow::ensure!(status.success(), "the script failed ({status})");
    Ok(figures)
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum as _;

    use super::*;

    #[test]
    fn every_family_builds_the_workers_that_its_script_starts() -> anyhow::Result<()> {
        let scripted = Family::value_variants()
            .iter()
            .filter(|family| !matches!(family, Family::Conversation));
        for family in scripted {
            let path = format!(
                "{}/../tests/bench/{}.mjs",
                env!("CARGO_MANIFEST_DIR"),
                family.name()
            );
            let script = fs_err::read_to_string(&path)?;
            assert_eq!(
                family.parts().contains(&Part::Worker),
                script.contains("Deployment.start") || script.contains("machine.start"),
                "{path}"
            );
            assert_eq!(family.needs_test_worker(), script.contains("testBuild"), "{path}");
        }
        Ok(())
    }
}
