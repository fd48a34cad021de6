//! `cargo xtask bundle`: packages a deployment into one folder that runs without Cloudflare or this checkout. See
//! docs/self-hosting.md.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use fs_err as fs;

use super::{
    CONFIG_FILE, DEPLOYMENT_FILE, Places, assignment, bundle,
    deployment::{Deployment, Variable},
    write_config,
};
use crate::{
    cli::{BundleArguments, Part},
    folders, gateway_build,
    parts::{self, Options},
    progress,
    tools::Tools,
    workspace::Workspace,
};

/// The systemd unit templates, by file name.
const UNITS: &[(&str, &str)] = &[
    (
        "conclave-workerd.socket",
        include_str!("../../../gateway/systemd/conclave-workerd.socket"),
    ),
    (
        "conclave-workerd.service",
        include_str!("../../../gateway/systemd/conclave-workerd.service"),
    ),
    (
        "conclave-gateway.service",
        include_str!("../../../gateway/systemd/conclave-gateway.service"),
    ),
];

/// The placeholders in the units for the bundle folder and the state folder.
const PREFIX_IN_UNITS: &str = "@PREFIX@";
const STATE_IN_UNITS: &str = "@STATE@";

/// Builds everything and writes the bundle. Fails if a build fails or the folder contains unrelated files.
pub(crate) fn run(workspace: &Workspace, arguments: &BundleArguments) -> anyhow::Result<()> {
    let tools = Tools::ready(workspace)?;
    if !arguments.no_build {
        parts::build(
            workspace,
            &tools,
            &[Part::Worker, Part::Reference, Part::Site],
            Options::default(),
        )?;
        gateway_build::optimised(workspace, None)?;
    }
    let gateway = gateway_build::optimised_path(workspace, None);

    let mut deployment = Deployment::load(&workspace.path(DEPLOYMENT_FILE))?;
    for line in &arguments.variables {
        let (name, value) = assignment(line).context("in a --var")?;
        deployment.set(&name, Variable::Text(value));
    }
    for name in &arguments.secrets {
        deployment.set(name, Variable::FromEnvironment);
    }

    let folder = empty(&arguments.folder)?;
    let modules = bundle::copy(workspace, &workspace.path(&deployment.main), &folder)?;
    let installed = Places {
        site: &arguments.installed_at.join("site"),
        state: &arguments.state.join("objects"),
    };
    write_config(&deployment, &modules, &installed, &folder)?;
    if let Some(assets) = &deployment.assets {
        folders::copy(&workspace.path(&assets.directory), &folder.join("site"), &[])?;
    }
    let programs = folder.join("bin");
    fs::create_dir(&programs)?;
    for program in [tools.workerd()?, gateway] {
        let name = program.file_name().context("a program without a name")?;
        fs::copy(&program, programs.join(name))?;
    }
    let units = folder.join("systemd");
    fs::create_dir(&units)?;
    for (name, unit) in UNITS {
        let unit = unit
            .replace(PREFIX_IN_UNITS, &arguments.installed_at.to_string_lossy())
            .replace(STATE_IN_UNITS, &arguments.state.to_string_lossy());
        fs::write(units.join(name), unit)?;
    }
    progress::step(format_args!(
        "{} is ready: copy it to {}, then follow docs/self-hosting.md",
        folder.display(),
        arguments.installed_at.display()
    ));
    Ok(())
}

/// Creates the folder, or empties it if it contains an earlier bundle.
fn empty(folder: &Path) -> anyhow::Result<PathBuf> {
    let is_empty = !folder.exists() || fs::read_dir(folder)?.next().is_none();
    ensure!(
        is_empty || folder.join(CONFIG_FILE).exists(),
        "{} is not empty and is not an earlier bundle: choose another folder",
        folder.display()
    );
    folders::empty(folder)?;
    Ok(folder.canonicalize()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_holds_something_else_is_left_alone() -> anyhow::Result<()> {
        let folder = std::env::temp_dir().join(format!("conclave-bundle-folder-{}", std::process::id()));
        empty(&folder)?;
        fs::write(folder.join("letter"), "dear")?;
        let error = empty(&folder).expect_err("not ours");
        assert!(error.to_string().contains("another folder"), "{error}");
        assert!(folder.join("letter").exists());
        fs::write(folder.join(CONFIG_FILE), "")?;
        empty(&folder)?;
        assert!(!folder.join("letter").exists());
        fs::remove_dir_all(&folder)?;
        Ok(())
    }

    #[test]
    fn no_unit_keeps_a_place_to_be_filled() {
        for (name, unit) in UNITS {
            let filled = unit.replace(PREFIX_IN_UNITS, "/p").replace(STATE_IN_UNITS, "/s");
            assert!(!filled.contains('@'), "{name}");
        }
    }
}
