//! `cargo xtask bench`: compares Conclave with baselines and updates tests/bench/README.md.
//!
//! - [`earlier`]: builds the commit given with `--against`;
//! - [`figure`]: parses and formats one result;
//! - [`machine`]: describes the machine;
//! - [`page`]: writes the tables in tests/bench/README.md.
//!
//! A benchmark *family* is a script in `tests/bench/`. It starts a deployment through xtask, as the tests do,
//! and prints one JSON result per line.

mod earlier;
mod figure;
mod machine;
mod page;

use std::{
    io::{BufRead as _, BufReader},
    process::Stdio,
};

use anyhow::Context as _;
use clap::ValueEnum as _;
use earlier::EarlierBuild;
use figure::Figure;

use crate::{
    build::{self, Options, gateway},
    children,
    cli::{BenchArguments, Family, Part},
    output, progress,
    tools::{Tools, browsers::Browser},
    workspace::Workspace,
};

/// The Markdown page that the results are written to.
const PAGE: &str = "tests/bench/README.md";

impl Family {
    /// The benchmark families whose scripts support `--against`.
    const COMPARABLE: &[Self] = &[Self::Browser, Self::Sockets, Self::Peer];

    /// Returns the name of the family's script and table.
    fn name(self) -> &'static str {
        match self {
            Self::Browser => "browser",
            Self::Node => "node",
            Self::Trips => "trips",
            Self::Objects => "objects",
            Self::Features => "features",
            Self::Sockets => "sockets",
            Self::Publish => "publish",
            Self::Query => "query",
            Self::Streams => "streams",
            Self::Peer => "peer",
            Self::Push => "push",
            Self::Growth => "growth",
        }
    }

    /// Returns the parts that must be built before this family can run.
    fn parts(self) -> &'static [Part] {
        match self {
            Self::Publish | Self::Query | Self::Streams | Self::Peer | Self::Push | Self::Growth => {
                &[Part::Worker]
            }
            Self::Objects | Self::Features | Self::Sockets => &[Part::Worker, Part::Client],
            Self::Browser | Self::Node | Self::Trips => &[Part::Worker, Part::Client, Part::Site],
        }
    }
}

/// Runs the requested benchmark families and returns `true` if no result [is a
/// regression](Figure::is_regression). Fails if a build, a benchmark or the page update fails.
pub(crate) fn run(workspace: &Workspace, arguments: &BenchArguments) -> anyhow::Result<bool> {
    let families = chosen_families(arguments)?;
    let revision = arguments.against.as_deref();
    let earlier = revision
        .map(|name| EarlierBuild::for_revision(workspace, name))
        .transpose()?;
    let tools = Tools::install_for_all_tests(workspace)?;
    gateway::build_for_dev(workspace)?;
    for family in families {
        build::parts(workspace, &tools, family.parts(), Options::default())?;
    }
    let parts = std::env::var("CONCLAVE_BENCH_PARTS").ok();
    let mut regressions = Vec::new();
    for family in families {
        let name = family.name();
        let before = machine::load_average();
        let figures = measure(workspace, &tools, *family, arguments.quick, earlier.as_ref())
            .with_context(|| format!("measuring {name}"))?;
        regressions.extend(figures.iter().filter(|figure| figure.is_regression()).cloned());
        output::print(&format!("\n{}\n", page::format_table(&figures)));
        if !is_full_run(arguments, parts.as_deref()) {
            progress::step(format_args!("a quick or partial run is not written to {PAGE}"));
            continue;
        }
        let path = workspace.path(PAGE);
        let text = fs_err::read_to_string(&path)?;
        let (name, baseline) = match &earlier {
            Some(EarlierBuild { commit, .. }) => (
                format!("{name}-against"),
                format!(" The baseline is commit {commit:.8}."),
            ),
            None => (name.to_owned(), String::new()),
        };
        let section = format!(
            "{}{baseline}\n\n{}",
            machine::describe(workspace, &before),
            page::format_table(&figures)
        );
        let written = page::replace_section(&text, &name, &section)?;
        fs_err::write(&path, written)?;
        progress::step(format_args!("{name} is written to {PAGE}"));
    }
    if !regressions.is_empty() {
        output::print(&format!(
            "These rows exceed a budget or show a slowdown:\n\n{}\n",
            page::format_table(&regressions)
        ));
    }
    Ok(regressions.is_empty())
}

/// Returns the named families, or else all that the run supports. Fails if it does not support a named one.
fn chosen_families(arguments: &BenchArguments) -> anyhow::Result<&[Family]> {
    let supported = match arguments.against {
        Some(_) => Family::COMPARABLE,
        None => Family::value_variants(),
    };
    let named = arguments.families.as_slice();
    if let Some(family) = named.iter().find(|family| !supported.contains(family)) {
        anyhow::bail!("the family {} does not support --against", family.name());
    }
    Ok(if named.is_empty() { supported } else { named })
}

/// Whether the run is complete enough to replace its table in the README. A quick run is not, and a run of
/// selected `parts` would drop the rows of the other parts.
fn is_full_run(arguments: &BenchArguments, parts: Option<&str>) -> bool {
    !arguments.quick && parts.is_none()
}

fn measure(
    workspace: &Workspace,
    tools: &Tools,
    family: Family,
    quick: bool,
    earlier: Option<&EarlierBuild>,
) -> anyhow::Result<Vec<Figure>> {
    let name = family.name();
    progress::step(format_args!("bench {name}"));
    let mut command = tools.node();
    command.arg(workspace.path(format!("tests/bench/{name}.mjs")));
    if matches!(family, Family::Browser | Family::Node | Family::Trips) {
        command.env(
            Browser::Chromium.env_variable(),
            Browser::Chromium.find_or_install()?,
        );
    }
    if family == Family::Peer && earlier.is_none() {
        tools.install_standalone(workspace, "tests/bench/peer")?;
    }
    if let Some(earlier) = earlier {
        command.arg("--against").arg(&earlier.folder);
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
        let figure = Figure::parse(&line?)?;
        progress::step(&figure);
        figures.push(figure);
    }
    let status = running.child().wait()?;
    anyhow::ensure!(status.success(), "the script failed ({status})");
    Ok(figures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comparison_runs_only_comparable_families() {
        let chosen = |families: &[Family]| {
            let arguments = BenchArguments {
                families: families.to_vec(),
                quick: false,
                against: Some("HEAD".to_owned()),
            };
            chosen_families(&arguments).map(<[Family]>::to_vec)
        };
        assert_eq!(chosen(&[]).unwrap(), Family::COMPARABLE);
        assert_eq!(chosen(&[Family::Browser]).unwrap(), [Family::Browser]);
        assert_eq!(
            chosen(&[Family::Browser, Family::Node]).unwrap_err().to_string(),
            "the family node does not support --against"
        );
    }

    #[test]
    fn is_full_run_is_false_for_a_quick_or_partial_benchmark_run() {
        let arguments = |quick| BenchArguments {
            families: Vec::new(),
            quick,
            against: None,
        };
        assert!(is_full_run(&arguments(false), None));
        assert!(!is_full_run(&arguments(true), None));
        assert!(!is_full_run(&arguments(false), Some("counts")));
    }
}
