//! Mutation testing. Each mutant is a patch that introduces one bug into production code, and this module
//! checks that the bug is detected.
//!
//! docs/decisions/0005-deterministic-simulation.md describes the format of the patch files.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, bail, ensure};

use super::sandbox::Sandbox;
use crate::{children, progress, workspace::Workspace};

/// The folder of mutant patches, with one subfolder per simulation.
const FOLDER: &str = "tests/sim/mutants";
/// How many mutants of each simulation `cargo xtask test --all` runs.
const SAMPLE_SIZE: usize = 2;

/// The exit code of the simulation when a seed fails.
const SEED_FAILED: i32 = 1;
/// The exit code of `cargo test` when a test fails.
const TEST_FAILED: i32 = 101;

/// The simulation or test run that is expected to detect a mutant.
#[derive(Debug, PartialEq, Eq)]
enum Detector {
    /// The simulation, with these arguments.
    Simulation(Vec<String>),
    /// `cargo test`, with these arguments.
    Test(Vec<String>),
}

#[derive(Debug)]
struct Mutant {
    patch: PathBuf,
    detector: Detector,
    /// The folders of the crates that the patch changes.
    crates: Vec<PathBuf>,
}

impl Mutant {
    fn parse(patch: &Path, text: &str) -> anyhow::Result<Self> {
        let words = |prefix| {
            let line = text.lines().find_map(|line| line.strip_prefix(prefix))?;
            Some(line.split_whitespace().map(str::to_owned).collect())
        };
        let detector = match (words("Found by: "), words("Found by test: ")) {
            (Some(words), None) => Detector::Simulation(words),
            (None, Some(words)) => Detector::Test(words),
            _ => bail!("{patch:?} needs either a line `Found by: ` or a line `Found by test: `"),
        };
        let files = text.lines().filter_map(|line| line.strip_prefix("+++ b/"));
        let crates: Option<_> = files
            .map(|file| Some(PathBuf::from(file.split_once("/src/")?.0)))
            .collect();
        Ok(Self {
            patch: patch.to_owned(),
            detector,
            crates: crates.with_context(|| format!("{patch:?} changes a file outside src/"))?,
        })
    }

    /// Whether `name` is the name of this mutant or of its simulation.
    fn matches(&self, name: &str) -> bool {
        let path = self.patch.with_extension("");
        path.ancestors().take(2).any(|path| path.ends_with(name))
    }

    fn git_apply(&self, root: &Path, options: &[&str]) -> anyhow::Result<()> {
        let mut git = Command::new("git");
        // Stop git from discovering an enclosing repository. When run in a subfolder of a repository,
        // `git apply` would skip the patch and report success.
        git.current_dir(root)
            .env("GIT_CEILING_DIRECTORIES", root.parent().unwrap_or(root))
            .args(["apply", "--unidiff-zero"])
            .args(options)
            .arg(&self.patch);
        children::run("applying a mutant", &mut git)
    }
}

/// Runs the named mutants, or all of them if `names` is empty. Returns whether every one was detected.
pub(super) fn run(workspace: &Workspace, names: &[String]) -> anyhow::Result<bool> {
    let all = load(workspace)?;
    for name in names {
        ensure!(
            all.iter().any(|mutant| mutant.matches(name)),
            "{FOLDER} has no mutant {name:?}"
        );
    }
    let is_named = |mutant: &&Mutant| names.is_empty() || names.iter().any(|name| mutant.matches(name));
    detect_each(workspace, &all, all.iter().filter(is_named).collect())
}

/// Runs the first few mutants of each simulation, and returns whether all of them were detected. Fails if any
/// patch does not apply.
pub(crate) fn run_sample(workspace: &Workspace) -> anyhow::Result<bool> {
    let all = load(workspace)?;
    let is_simulated = |mutant: &&Mutant| matches!(mutant.detector, Detector::Simulation(_));
    let sample = all
        .chunk_by(|one, next| one.patch.parent() == next.patch.parent())
        .flat_map(|folder| folder.iter().filter(is_simulated).take(SAMPLE_SIZE));
    detect_each(workspace, &all, sample.collect())
}

/// Reads all mutants, sorted by path. Fails if a patch no longer applies.
fn load(workspace: &Workspace) -> anyhow::Result<Vec<Mutant>> {
    let mut mutants = Vec::new();
    for folder in fs::read_dir(workspace.path(FOLDER))? {
        for file in fs::read_dir(folder?.path())? {
            let path = file?.path();
            mutants.push(Mutant::parse(&path, &fs::read_to_string(&path)?)?);
        }
    }
    mutants.sort_by(|one, other| one.patch.cmp(&other.patch));
    let is_stale = |mutant: &&Mutant| mutant.git_apply(workspace.root(), &["--check"]).is_err();
    let stale: Vec<_> = mutants
        .iter()
        .filter(is_stale)
        .map(|mutant| &mutant.patch)
        .collect();
    ensure!(stale.is_empty(), "these patches no longer apply: {stale:#?}");
    Ok(mutants)
}

fn detect_each(workspace: &Workspace, all: &[Mutant], chosen: Vec<&Mutant>) -> anyhow::Result<bool> {
    // Copy the same crates regardless of which mutants are selected, so that every run uses the same
    // incremental cache.
    let crates = all.iter().flat_map(|mutant| &mutant.crates);
    let sandbox = Sandbox::create(workspace, &crates.map(PathBuf::as_path).collect())?;
    progress::step("building the simulation without a patch");
    let unpatched = sandbox.root.join("unpatched");
    fs::copy(sandbox.build_simulation()?, &unpatched)?;
    for mutant in &chosen {
        if let Detector::Test(arguments) = &mutant.detector {
            run_and_capture(&sandbox, sandbox.cargo("test").args(arguments), 0)
                .context("a test fails without a patch")?;
        }
    }
    let mut found = 0;
    for mutant in &chosen {
        mutant.git_apply(&sandbox.root, &[])?;
        let result = detect(&sandbox, &mutant.detector, &unpatched);
        mutant.git_apply(&sandbox.root, &["--reverse"])?;
        found += usize::from(result.is_ok());
        let name = mutant.patch.file_stem().unwrap_or_default().display();
        match result {
            Ok(detector) => progress::step(format_args!("{name}: found by {detector}")),
            Err(error) => progress::step(format_args!("FAILED: {name}: {error:#}")),
        }
    }
    progress::step(format_args!("{found} of {} mutants found", chosen.len()));
    Ok(found == chosen.len())
}

/// Builds the patched sandbox and runs `detector`. Returns a description of what detected the bug: either the
/// test, or the checker and seed.
fn detect(sandbox: &Sandbox, detector: &Detector, unpatched: &Path) -> anyhow::Result<String> {
    match detector {
        Detector::Test(arguments) => {
            // Build first, because cargo uses the same exit code for a failed build and a failed test.
            children::run("the build", sandbox.cargo("test").arg("--no-run").args(arguments))?;
            run_and_capture(sandbox, sandbox.cargo("test").args(arguments), TEST_FAILED)
                .context("not found")?;
            Ok(format!("cargo test {}", arguments.join(" ")))
        }
        Detector::Simulation(arguments) => {
            let mut patched = Command::new(sandbox.build_simulation()?);
            let report =
                run_and_capture(sandbox, patched.args(arguments), SEED_FAILED).context("not found")?;
            let (checker, replay) = first_failure(&report).context("cannot read the simulation's report")?;
            run_and_capture(sandbox, Command::new(unpatched).args(replay.split(' ')), 0)
                .context("the seed also fails without the patch")?;
            Ok(format!("`{checker}` in {replay}"))
        }
    }
}

/// Returns the first failing checker in a simulation report, and the arguments that replay its seed.
fn first_failure(report: &str) -> Option<(&str, &str)> {
    let mut lines = report.lines().skip_while(|line| !line.starts_with("seed "));
    let (checker, _) = lines.nth(1)?.trim().split_once(':')?;
    let replay = lines.find_map(|line| line.strip_prefix("replay: cargo xtask sim "))?;
    Some((checker, replay))
}

/// Runs `command` and returns what it printed. Fails unless it exits with `code`.
fn run_and_capture(sandbox: &Sandbox, command: &mut Command, code: i32) -> anyhow::Result<String> {
    let path = sandbox.root.join("output.txt");
    let file = File::create(&path)?;
    let status = children::run_for_status("the run", command.stderr(file.try_clone()?).stdout(file))?;
    let text = fs::read_to_string(path)?;
    ensure!(status.code() == Some(code), "{status}\n{text}");
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> anyhow::Result<Mutant> {
        Mutant::parse(Path::new("mutants/backend/lost-write.patch"), text)
    }

    #[test]
    fn parse_requires_a_detector_and_extracts_the_patched_crates() -> anyhow::Result<()> {
        let mutant = parse("A bug.\nFound by test: -p x\n\n+++ b/crates/x/src/a/b.rs\n")?;
        assert_eq!(mutant.detector, Detector::Test(vec!["-p".into(), "x".into()]));
        assert_eq!(mutant.crates, [Path::new("crates/x")]);
        assert!(parse("A bug.\n\n+++ b/crates/x/src/a.rs\n").is_err());
        assert!(parse("Found by: backend\n\n+++ b/Cargo.toml\n").is_err());
        Ok(())
    }

    #[test]
    fn a_mutant_matches_its_own_name_or_the_name_of_its_simulation() -> anyhow::Result<()> {
        let mutant = parse("Found by: backend")?;
        assert!(mutant.matches("lost-write") && mutant.matches("backend"));
        assert!(!mutant.matches("write") && !mutant.matches("conversation"));
        Ok(())
    }
}
