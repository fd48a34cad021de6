//! Creates Python virtual environments in target/: one for the tests, and one that builds the wheel.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, bail};

use super::{Version, debian};
use crate::{children, stamp::Stamp, workspace::Workspace};

/// A folder in target/ with pinned packages.
pub(crate) struct Environment {
    folder: &'static str,
    requirements: &'static [&'static str],
    /// The minimum Python version that the packages support.
    at_least: Version,
}

/// The tests' clients of gRPC and MCP, and the tools and frameworks that check `apps/python`.
pub(crate) const FOR_TESTS: Environment = Environment {
    folder: "python",
    requirements: &[
        "tests/support/callers/requirements.txt",
        "apps/python/requirements-test.txt",
    ],
    at_least: Version(3, 11, 0),
};

/// It is apart, so that a release downloads one small package, and works with an old system Python.
pub(crate) const FOR_WHEEL: Environment = Environment {
    folder: "python-wheel",
    requirements: &["apps/python/requirements-build.txt"],
    at_least: Version(3, 9, 0),
};

/// Checks for the modules that create a virtual environment, which a system Python may lack.
const ENVIRONMENT_MODULES: &str = "import ensurepip, venv";

/// Installs the packages for `target/FOLDER/bin/python`. Fast if they are already there.
///
/// # Errors
/// Fails if Python or the packages are missing and cannot be installed.
pub(crate) fn install(workspace: &Workspace, environment: &Environment) -> anyhow::Result<()> {
    let folder = workspace.target().join(environment.folder);
    let python = folder.join("bin/python");
    let stamp = Stamp::new(workspace, environment.folder, environment.requirements, &[])?;
    if stamp.holds(&[&python]) {
        return Ok(());
    }
    stamp.forget()?;
    let system = find_or_install(environment.at_least)?;
    children::run(
        "python -m venv",
        Command::new(&system).args(["-m", "venv", "--clear"]).arg(&folder),
    )?;
    let files = environment.requirements.iter().map(|file| workspace.path(file));
    children::run(
        "pip install",
        Command::new(&python)
            .args([
                "-m",
                "pip",
                "install",
                "--quiet",
                "--disable-pip-version-check",
                "--only-binary=:all:",
                "--no-compile",
            ])
            .args(files.flat_map(|file| [PathBuf::from("--requirement"), file])),
    )
    .context("the Python packages could not be installed; a reachable package index is needed")?;
    stamp.keep()
}

fn find_or_install(at_least: Version) -> anyhow::Result<PathBuf> {
    if let Some(found) = find(at_least) {
        return Ok(found);
    }
    if !debian::can_install() {
        bail!(
            "this step needs Python {at_least} or newer with its venv module: install it (on Debian `apt-get install python3 python3-venv`)"
        );
    }
    debian::install("Python", &["python3", "python3-venv"])?;
    find(at_least)
        .with_context(|| format!("apt-get installed python3, and no Python {at_least} with venv is found"))
}

/// A Python that is new enough and can make environments.
fn find(at_least: Version) -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path)
        .map(|folder| folder.join("python3"))
        .filter(|file| file.is_file())
        .find(|file| is_usable(file, at_least))
}

fn is_usable(python: &Path, at_least: Version) -> bool {
    let version = children::output(Command::new(python).arg("--version"))
        .and_then(|text| Version::parse(text.strip_prefix("Python ")?));
    version >= Some(at_least)
        && children::output(Command::new(python).args(["-c", ENVIRONMENT_MODULES])).is_some()
}
