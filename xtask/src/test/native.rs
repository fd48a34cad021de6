//! Compiles and runs the tests of every crate.

use std::{
    io::{BufRead as _, BufReader, pipe},
    process::Command,
};

use anyhow::Context as _;

use super::{
    counts::Counts,
    outcome::{Outcome, TestTiming},
    plan::Plan,
};
use crate::{build::test_program, children, output, workspace::Workspace};

/// The module name that marks tests to be skipped in the quick run.
const THOROUGH: &str = "thorough::";

/// The environment variable that holds the path of the input file for
/// `crates/conversation/tests/values/public_records.rs`. That is the only ignored test, and it runs when this
/// variable is set.
const PUBLIC_RECORDS: &str = "CONCLAVE_PUBLIC_RECORDS";

/// The packages whose tests the quick run does not compile, because each pulls in many dependencies that no
/// other test needs.
const NOT_QUICK: [&str; 6] = [
    // Depends on OpenMLS.
    "conclave-mls-oracle",
    // Depends on a protobuf compiler.
    "conclave-proto-generate",
    // Depends on tonic.
    "conclave-tonic-caller",
    // Depends on TLS and certificate libraries.
    "conclave-gateway",
    // These two need the JavaScript bindings, compiled for the host as well as for wasm32.
    "conclave-edge",
    "conclave-web-client",
];

/// Adds the package and target selection to `cargo`. Every command in a run selects the same packages, so
/// that cargo resolves the same features and compiles nothing twice.
fn select_targets(cargo: &mut Command, plan: &Plan) {
    cargo.args(["--workspace", "--tests"]);
    if !plan.has_thorough_tests() {
        cargo.args(NOT_QUICK.map(|package| format!("--exclude={package}")));
    }
}

/// Compiles the test binaries. Fails if the compiler reports errors.
pub(super) fn compile(workspace: &Workspace, plan: &Plan) -> anyhow::Result<()> {
    let mut cargo = test_program::cargo(workspace);
    cargo.args(["test", "--quiet", "--no-run"]);
    select_targets(&mut cargo, plan);
    children::run("compiling the tests of the crates", &mut cargo)
}

/// Runs the selected Rust tests. Uses nextest if it is installed, because it keeps all cores busy and times
/// each test.
pub(super) fn run(workspace: &Workspace, plan: &Plan) -> anyhow::Result<Outcome> {
    let mut cargo = test_program::cargo(workspace);
    if children::output(Command::new("cargo-nextest").args(["nextest", "--version"])).is_some() {
        cargo.args(["nextest", "run", "--no-tests=pass", "--status-level=pass"]);
    } else {
        cargo.args(["test", "--quiet"]);
    }
    select_targets(&mut cargo, plan);
    cargo.args(["--no-fail-fast", "--"]);
    if std::env::var_os(PUBLIC_RECORDS).is_some() {
        cargo.arg("--include-ignored");
    }
    if !plan.has_thorough_tests() {
        cargo.args(["--skip", THOROUGH]);
    }
    cargo.args(plan.filter());
    let mut outcome = run_and_count(cargo)?;
    if !plan.has_thorough_tests() || plan.filter().is_some() {
        // Discard the skipped count, because nextest includes filtered-out tests in it.
        outcome.counts.skipped = 0;
    }
    Ok(outcome)
}

/// Runs the examples in doc comments.
pub(super) fn run_examples(workspace: &Workspace, plan: &Plan) -> anyhow::Result<Outcome> {
    let mut cargo = test_program::cargo(workspace);
    cargo.args(["test", "--quiet", "--doc", "--no-fail-fast", "--workspace"]);
    cargo.args(plan.filter());
    run_and_count(cargo)
}

/// Runs a test runner and parses its report. Prints every line except those that report a passing test.
fn run_and_count(mut runner: Command) -> anyhow::Result<Outcome> {
    let (output, writer) = pipe()?;
    let mut child = children::start(runner.stdout(writer.try_clone()?).stderr(writer))?;
    // `runner` still owns the pipe's write ends. Close them, or the reader would never see EOF.
    drop(runner);
    let mut outcome = Outcome::default();
    for line in BufReader::new(output).split(b'\n') {
        let line = String::from_utf8_lossy(&line?).into_owned();
        let plain = without_colour(&line);
        if let Some(test) = TestTiming::from_nextest_line(&plain) {
            outcome.tests.push(test);
        } else {
            output::eprint(&format!("{line}\n"));
            let counts = Counts::from_nextest_line(&plain).or_else(|| Counts::from_cargo_line(&plain));
            outcome.counts += counts.unwrap_or_default();
        }
    }
    let status = child.child().wait().context("waiting for the test runner")?;
    Ok(outcome.with_success(status.success()))
}

/// Removes ANSI colour codes.
fn without_colour(line: &str) -> String {
    let mut plain = String::with_capacity(line.len());
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        if letter == '\u{1b}' {
            letters.by_ref().find(char::is_ascii_alphabetic);
        } else {
            plain.push(letter);
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_colour_strips_ansi_escape_codes() {
        assert_eq!(
            without_colour("\u{1b}[32;1m     Summary\u{1b}[0m [ 1s]"),
            "     Summary [ 1s]"
        );
    }

    #[test]
    fn a_runner_that_fails_without_a_summary_counts_as_one_failure() -> anyhow::Result<()> {
        let counts = run_and_count(Command::new("false"))?.counts;
        assert_eq!((counts.passed, counts.failed), (0, 1));
        Ok(())
    }
}
