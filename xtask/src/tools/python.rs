//! Creates the virtual environment in which the tests run the Python gRPC and MCP clients.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, bail};

use super::{Version, debian};
use crate::{children, stamp::Stamp, workspace::Workspace};

/// The environment's folder in target/, and the name of its stamp.
const FOLDER: &str = "python";

/// The requirements file that pins the Python packages.
const REQUIREMENTS: &str = "tests/support/callers/requirements.txt";

/// The minimum Python version that the pinned packages support.
const VERSION_MIN: Version = Version(3, 11, 0);

/// A Python snippet that checks for the modules needed to create a virtual environment, which a system Python
/// may lack.
const ENVIRONMENT_MODULES: &str = "import ensurepip, venv";

/// Installs the pinned packages for `target/python/bin/python`, unless they are up to date.
///
/// # Errors
/// Fails if Python or the packages are missing and cannot be installed.
pub(crate) fn install(workspace: &Workspace) -> anyhow::Result<()> {
    let folder = workspace.target().join(FOLDER);
    let python = folder.join("bin/python");
    let stamp = Stamp::new(workspace, FOLDER, &[REQUIREMENTS], &[])?;
    if stamp.is_up_to_date(&[&python]) {
        return Ok(());
    }
    stamp.invalidate()?;
    let system = find_or_install()?;
    children::run(
        "python -m venv",
        Command::new(&system).args(["-m", "venv", "--clear"]).arg(&folder),
    )?;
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
            .arg("--requirement")
            .arg(workspace.path(REQUIREMENTS)),
    )
    .context("the Python packages could not be installed; a reachable package index is needed")?;
    stamp.save()
}

fn find_or_install() -> anyhow::Result<PathBuf> {
    if let Some(found) = find() {
        return Ok(found);
    }
    if !debian::can_install() {
        bail!(
            "this step needs Python {VERSION_MIN} or newer with its venv module: install it (on Debian `apt-get install python3 python3-venv`)"
        );
    }
    debian::install("Python", &["python3", "python3-venv"])?;
    find()
        .with_context(|| format!("apt-get installed python3, and no Python {VERSION_MIN} with venv is found"))
}

/// Finds a Python on `PATH` that is new enough and can create virtual environments.
fn find() -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path)
        .map(|folder| folder.join("python3"))
        .filter(|file| file.is_file())
        .find(|file| is_usable(file))
}

fn is_usable(python: &Path) -> bool {
    let version = children::output(Command::new(python).arg("--version"))
        .and_then(|text| Version::parse(text.strip_prefix("Python ")?));
    version >= Some(VERSION_MIN)
        && children::output(Command::new(python).args(["-c", ENVIRONMENT_MODULES])).is_some()
}
