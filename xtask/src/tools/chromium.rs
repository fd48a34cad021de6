//! Finds Chromium for the browser tests, or installs it from Debian's packages if possible.

use std::{env, path::PathBuf};

use anyhow::{Context as _, bail};

use super::debian;

/// Overrides the browser's path, and passes the chosen path to the tests.
pub(crate) const CHROMIUM_VARIABLE: &str = "CONCLAVE_CHROMIUM";

/// The executable names to search for.
const NAMES: &[&str] = &[
    "chromium",
    "chromium-browser",
    "google-chrome-stable",
    "google-chrome",
];

/// Returns the browser's path, if it is installed.
pub(crate) fn find() -> Option<PathBuf> {
    if let Some(named) = env::var_os(CHROMIUM_VARIABLE).map(PathBuf::from) {
        return named.exists().then_some(named);
    }
    let path = env::var_os("PATH").unwrap_or_default();
    NAMES.iter().find_map(|name| {
        env::split_paths(&path)
            .map(|folder| folder.join(name))
            .find(|file| file.is_file())
    })
}

/// Returns the browser's path. Installs it first if it is missing and this process is root on Debian.
///
/// # Errors
/// Fails with installation instructions if the browser is missing and cannot be installed.
pub(crate) fn find_or_install() -> anyhow::Result<PathBuf> {
    if let Some(found) = find() {
        return Ok(found);
    }
    if !debian::can_install() {
        bail!(
            "the browser tests need Chromium: install it (on Debian `apt-get install chromium`), or name one in {CHROMIUM_VARIABLE}"
        );
    }
    // The tests prefer the headless shell, whose pages cost a quarter of the CPU.
    debian::install("Chromium", &["chromium", "chromium-headless-shell"])?;
    find().context("apt-get installed chromium, but it cannot be found")
}
