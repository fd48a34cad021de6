//! Finds the browsers that the tests use, or installs them from Debian packages if possible.

use std::{env, path::PathBuf};

use anyhow::{Context as _, bail};

use super::debian;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Browser {
    Chromium,
    Firefox,
    /// Safari's engine, in its WebKitGTK port. The tests start its WebDriver server on a virtual display.
    WebKit,
}

impl Browser {
    pub(crate) const ALL: [Self; 3] = [Self::Chromium, Self::Firefox, Self::WebKit];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Chromium => "Chromium",
            Self::Firefox => "Firefox",
            Self::WebKit => "WebKit",
        }
    }

    /// Returns the environment variable that overrides the browser's path. The same variable passes the
    /// chosen path to the tests.
    pub(crate) fn env_variable(self) -> &'static str {
        match self {
            Self::Chromium => "CONCLAVE_CHROMIUM",
            Self::Firefox => "CONCLAVE_FIREFOX",
            Self::WebKit => "CONCLAVE_WEBKIT_DRIVER",
        }
    }

    /// Returns the executable names to search for on `PATH`.
    fn programs(self) -> &'static [&'static str] {
        match self {
            Self::Chromium => &[
                "chromium",
                "chromium-browser",
                "google-chrome-stable",
                "google-chrome",
            ],
            Self::Firefox => &["firefox-esr", "firefox"],
            Self::WebKit => &["WebKitWebDriver"],
        }
    }

    fn packages(self) -> &'static [&'static str] {
        match self {
            // The tests prefer the headless shell, whose pages use a quarter as much CPU time.
            Self::Chromium => &["chromium", "chromium-headless-shell"],
            Self::Firefox => &["firefox-esr"],
            Self::WebKit => &["webkit2gtk-driver", "xvfb"],
        }
    }

    /// Returns the program's path, if everything that the browser needs is installed.
    pub(crate) fn find(self) -> Option<PathBuf> {
        if self == Self::WebKit {
            find_on_path("Xvfb")?;
        }
        match env::var_os(self.env_variable()).map(PathBuf::from) {
            Some(named) => named.exists().then_some(named),
            None => self.programs().iter().copied().find_map(find_on_path),
        }
    }

    /// Whether the browser is installed or can be installed. A path set by the user always counts as
    /// available, so that a wrong path causes an error instead of skipping the tests.
    pub(crate) fn is_obtainable(self) -> bool {
        env::var_os(self.env_variable()).is_some() || self.find().is_some() || debian::can_install()
    }

    /// Returns the program's path. Installs the browser first if it is missing and this process is root on
    /// Debian.
    ///
    /// # Errors
    /// Fails with installation instructions if the browser is missing and cannot be installed.
    pub(crate) fn find_or_install(self) -> anyhow::Result<PathBuf> {
        if let Some(found) = self.find() {
            return Ok(found);
        }
        let name = self.name();
        let packages = self.packages().join(" ");
        if !debian::can_install() {
            bail!(
                "the tests in {name} cannot run: install it (on Debian `apt-get install {packages}`), or name its program in {}",
                self.env_variable()
            );
        }
        debian::install(name, self.packages())?;
        self.find()
            .with_context(|| format!("apt-get installed {packages}, but {name} cannot be found"))
    }
}

fn find_on_path(program: &str) -> Option<PathBuf> {
    env::split_paths(&env::var_os("PATH")?)
        .map(|folder| folder.join(program))
        .find(|file| file.is_file())
}
