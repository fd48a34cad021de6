//! Installs the npm packages when the lock file changes, and locates their native binaries.

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::Context as _;

use super::ToolStatus;
use crate::{children, progress, stamp::Stamp, workspace::Workspace};

/// The packages that `doctor` reports: those that builds and tests run directly.
const REPORTED_PACKAGES: &[&str] = &[
    "workerd",
    "wrangler",
    "esbuild",
    "binaryen",
    "typescript",
    "playwright-core",
];

/// Flags that turn off npm's audit request, funding messages and warnings.
const QUIET_FLAGS: &[&str] = &["--no-audit", "--no-fund", "--loglevel=error"];

/// The subset of the lock file's packages to install.
#[derive(Clone, Copy, Debug)]
pub(super) enum Packages {
    /// The dependencies of the root package and of the API reference generator.
    Basic,
    /// All packages, including those of the workspaces in `tests`: other runtimes, bundlers and a blockchain
    /// node.
    All,
}

impl Packages {
    /// Returns the stamp's name, a package whose presence shows that this subset is installed, and the flags
    /// for npm.
    fn install_plan(self) -> (&'static str, &'static str, &'static [&'static str]) {
        match self {
            Self::Basic => (
                "npm",
                "workerd",
                &["--include-workspace-root", "--workspace=www/reference"],
            ),
            Self::All => ("npm-all", "bun", &[]),
        }
    }
}

/// Installs `packages` if they are missing or the lock file has changed.
///
/// # Errors
///
/// Fails if npm is missing or exits with an error.
pub(super) fn install(workspace: &Workspace, packages: Packages) -> anyhow::Result<()> {
    let stamp = |name| Stamp::new(workspace, name, &["package.json", "package-lock.json"], &[]);
    let modules = workspace.path("node_modules");
    for installed in [packages, Packages::All] {
        let (name, package, _) = installed.install_plan();
        if stamp(name)?.is_up_to_date(&[&modules.join(package)]) {
            return Ok(());
        }
    }
    let (name, _, flags) = packages.install_plan();
    stamp(name)?.invalidate()?;
    // `npm ci` follows the lock file exactly but deletes node_modules first, so use it only for a fresh
    // checkout.
    let verb = if modules.exists() { "install" } else { "ci" };
    progress::step(format_args!("npm {verb}"));
    let mut npm = Command::new("npm");
    npm.arg(verb)
        .args(QUIET_FLAGS)
        .args(flags)
        .current_dir(workspace.root());
    children::run(&format!("npm {verb}"), &mut npm).context(
        "the npm packages could not be installed; Node with npm and a reachable npm registry are needed",
    )?;
    // npm may have changed the lock file, so compute the stamp again.
    stamp(name)?.save()
}

/// Runs `npm ci` in `folder` unless its packages are up to date. `path` is a `PATH` value that contains the
/// Node executable used by the tests.
pub(super) fn install_standalone(workspace: &Workspace, folder: &str, path: &OsStr) -> anyhow::Result<()> {
    let [package, lock] = ["package.json", "package-lock.json"].map(|file| format!("{folder}/{file}"));
    let name = format!("npm-{}", folder.replace('/', "-"));
    let stamp = Stamp::new(workspace, &name, &[&package, &lock], &[])?;
    let folder = workspace.path(folder);
    if stamp.is_up_to_date(&[&folder.join("node_modules")]) {
        return Ok(());
    }
    stamp.invalidate()?;
    let mut npm = Command::new("npm");
    npm.arg("ci")
        .args(QUIET_FLAGS)
        .current_dir(folder)
        .env("PATH", path);
    children::run("npm ci", &mut npm).context("a reachable npm registry is needed")?;
    stamp.save()
}

/// Locates a binary in a platform-specific npm package, such as `SCOPE/linux-x64/bin/…`.
///
/// If `scope` includes a package name (`@cloudflare/workerd`), the platform is appended with a hyphen. `x64`
/// is the name that the package's publisher uses for the x86-64 architecture.
pub(super) fn platform_binary(root: &Path, scope: &str, x64: &str, program: &str) -> anyhow::Result<PathBuf> {
    let system = match std::env::consts::OS {
        "macos" => "darwin",
        other => other,
    };
    let architecture = match std::env::consts::ARCH {
        "x86_64" => x64,
        "aarch64" => "arm64",
        other => other,
    };
    let joint = if scope.contains('/') { '-' } else { '/' };
    let path = root
        .join("node_modules")
        .join(format!("{scope}{joint}{system}-{architecture}"))
        .join(program);
    anyhow::ensure!(
        path.exists(),
        "{} is missing: remove node_modules and run this again; if it stays missing, npm has no such program for {system} on {architecture}",
        path.display()
    );
    Ok(path)
}

/// Reports the installed versions of the packages that are run directly.
pub(super) fn check_installed(workspace: &Workspace) -> Vec<ToolStatus> {
    let wanted = package_json(&workspace.path("package.json")).unwrap_or_default();
    REPORTED_PACKAGES
        .iter()
        .filter_map(|name| {
            let wanted = wanted.get("devDependencies")?.get(name)?.as_str()?.to_owned();
            let installed = package_json(&workspace.path("node_modules").join(name).join("package.json"));
            let found = installed.and_then(|package| Some(package.get("version")?.as_str()?.to_owned()));
            let remedy = (found.as_ref() != Some(&wanted)).then(|| "npm install".to_owned());
            Some(ToolStatus {
                name,
                wanted,
                found,
                remedy,
            })
        })
        .collect()
}

fn package_json(path: &Path) -> Option<serde_json::Value> {
    serde_json::from_str(&fs::read_to_string(path).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, Value};

    use super::package_json;
    use crate::workspace::Workspace;

    /// Whether the package at `place` can resolve the dependency `name`. Like Node, this searches the
    /// package's own folder and then each parent.
    fn resolves(packages: &Map<String, Value>, place: &str, name: &str) -> bool {
        let mut folder = place;
        loop {
            let joint = if folder.is_empty() { "" } else { "/" };
            if packages.contains_key(&format!("{folder}{joint}node_modules/{name}")) {
                return true;
            }
            if folder.is_empty() {
                return false;
            }
            folder = folder.rsplit_once('/').map_or("", |(above, _)| above);
        }
    }

    // `npm install` silently repairs an incomplete lock file, but `npm ci` in CI rejects it.
    #[test]
    fn the_lock_file_contains_every_dependency_of_every_locked_package() {
        let lock =
            package_json(&Workspace::current().path("package-lock.json")).expect("the lock file is JSON");
        let packages = lock
            .get("packages")
            .and_then(Value::as_object)
            .expect("it lists packages");
        let mut asked = 0;
        for (place, package) in packages {
            for kind in ["dependencies", "optionalDependencies"] {
                for name in package
                    .get(kind)
                    .and_then(Value::as_object)
                    .into_iter()
                    .flat_map(Map::keys)
                {
                    asked += 1;
                    assert!(
                        resolves(packages, place, name),
                        "{place} asks for {name}, which the lock file lacks: npm knew no such package when it was locked; \
                         choose a release of {place} that does not ask for it"
                    );
                }
            }
        }
        assert!(
            asked > 0,
            "the lock file's form is not the one that this test reads"
        );
    }
}
