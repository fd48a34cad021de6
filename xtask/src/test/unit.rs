//! The layer that needs neither a runtime nor a browser: formatting, lints, requirements, the tests of every crate,
//! and a few mutants.

use std::{
    io::{BufRead as _, BufReader, Read},
    process::{Command, Stdio},
    thread,
};

use anyhow::Context as _;

use super::counts::Counts;
use crate::{
    children, progress,
    sim::mutants,
    tools::{Tools, WASM_TARGET, install_checkers},
    workspace::Workspace,
};

/// The crates that are linted for the wasm target. Their native tests run with all the others.
const WASM_PACKAGES: &[&str] = &["conclave-edge", "conclave-web-client"];

/// Runs the layer. With a filter, runs only the matching tests and skips the other checks.
pub(super) fn run(workspace: &Workspace, tools: &Tools, filter: Option<&str>) -> anyhow::Result<Counts> {
    let mut counts = Counts::default();
    if filter.is_none() {
        install_checkers(workspace)?;
        counts += check(workspace, "formatting", &["fmt", "--all", "--check"])?;
        let native: Vec<&str> = ["clippy", "--quiet", "--workspace", "--all-targets"]
            .into_iter()
            .chain(WASM_PACKAGES.iter().flat_map(|package| ["--exclude", package]))
            .chain(["--", "-D", "warnings"])
            .collect();
        counts += check(workspace, "lints of the native crates", &native)?;
        let wasm: Vec<&str> = ["clippy", "--quiet", "--target", WASM_TARGET]
            .into_iter()
            .chain(WASM_PACKAGES.iter().flat_map(|package| ["--package", package]))
            .chain(["--", "-D", "warnings"])
            .collect();
        counts += check(workspace, "lints of the wasm crates", &wasm)?;
        counts += types(workspace, tools, "web-client/tsconfig.types.json")?;
        counts += types(workspace, tools, "apps/cli/tsconfig.json")?;
        counts += types(workspace, tools, "edge/tsconfig.json")?;
        counts += requirements(tools)?;
    }
    counts += crates(workspace, filter)?;
    if filter.is_none() {
        let found = mutants::run_sample(workspace).inspect_err(progress::failure);
        counts += Counts::one(found.unwrap_or(false));
    }
    Ok(counts)
}

/// Runs a cargo command and counts it as one test.
fn check(workspace: &Workspace, what: &str, arguments: &[&str]) -> anyhow::Result<Counts> {
    progress::step(what);
    let status = children::finish(what, workspace.cargo().args(arguments).stdout(std::io::stderr()))?;
    if !status.success() {
        progress::step(format_args!("FAILED: {what} (cargo {})", arguments.join(" ")));
    }
    Ok(Counts::one(status.success()))
}

/// Checks the types of the project that the tsconfig file `project` describes.
fn types(workspace: &Workspace, tools: &Tools, project: &str) -> anyhow::Result<Counts> {
    let config = workspace.path(project);
    let what = &format!("types of {project}");
    progress::step(what);
    let status = children::finish(
        what,
        tools
            .tsc()?
            .arg("--project")
            .arg(&config)
            .stdout(std::io::stderr()),
    )?;
    if !status.success() {
        progress::step(format_args!("FAILED: {what}"));
    }
    Ok(Counts::one(status.success()))
}

fn requirements(tools: &Tools) -> anyhow::Result<Counts> {
    progress::step("requirements");
    let mut node = tools.node();
    node.args(["xtask/scripts/requirements.mjs", "--missing"]);
    let status = children::finish("requirements", node.stdout(std::io::stderr()))?;
    Ok(Counts::one(status.success()))
}

/// Runs every crate's native tests. Uses nextest, if installed, to run them in parallel.
fn crates(workspace: &Workspace, filter: Option<&str>) -> anyhow::Result<Counts> {
    let has_nextest =
        children::output(Command::new("cargo-nextest").args(["nextest", "--version"])).is_some();
    if !has_nextest {
        progress::step("tests of the crates (cargo test)");
        let mut command = workspace.cargo();
        command
            .args(["test", "--quiet", "--no-fail-fast", "--workspace"])
            .args(filter);
        return counted("cargo test", &mut command, Counts::of_cargo_line);
    }
    progress::step("tests of the crates (cargo nextest)");
    let mut command = workspace.cargo();
    command
        .args([
            "nextest",
            "run",
            "--no-fail-fast",
            "--no-tests=pass",
            "--status-level=fail",
            "--workspace",
        ])
        .args(filter);
    let mut counts = counted("cargo nextest", &mut command, Counts::of_nextest_line)?;
    progress::step("examples in the documentation");
    let mut command = workspace.cargo();
    command
        .args(["test", "--quiet", "--doc", "--no-fail-fast", "--workspace"])
        .args(filter);
    counts += counted("cargo test --doc", &mut command, Counts::of_cargo_line)?;
    Ok(counts)
}

/// Runs a test runner, echoes its output and counts results with `read`. A failed run counts at least one failure.
fn counted(what: &str, command: &mut Command, read: fn(&str) -> Option<Counts>) -> anyhow::Result<Counts> {
    let mut child = children::start(command.stdout(Stdio::piped()).stderr(Stdio::piped()))?;
    let output = child.child().stdout.take().context("its output is piped")?;
    let errors = child.child().stderr.take().context("its output is piped")?;
    let other = thread::spawn(move || relay(errors, read));
    let mut counts = relay(output, read);
    counts += other.join().unwrap_or_default();
    let status = child
        .child()
        .wait()
        .with_context(|| format!("waiting for {what}"))?;
    Ok(if status.success() {
        counts
    } else {
        counts.at_least_one_failure()
    })
}

fn relay(stream: impl Read, read: fn(&str) -> Option<Counts>) -> Counts {
    let mut counts = Counts::default();
    for line in BufReader::new(stream).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        eprintln!("{line}");
        counts += read(&without_colour(&line)).unwrap_or_default();
    }
    counts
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
    fn colours_are_left_out() {
        assert_eq!(
            without_colour("\u{1b}[32;1m     Summary\u{1b}[0m [ 1s]"),
            "     Summary [ 1s]"
        );
    }

    #[test]
    fn a_runner_that_fails_without_a_count_is_a_failure() -> anyhow::Result<()> {
        let counts = counted("false", &mut Command::new("false"), Counts::of_cargo_line)?;
        assert_eq!(
            counts,
            Counts {
                passed: 0,
                failed: 1,
                skipped: 0
            }
        );
        Ok(())
    }
}
