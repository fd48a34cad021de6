//! Prepares the worker and workerd's configuration for the command `conclave`. `apps/cli/shared/runtime_config.mjs`
//! completes the configuration.

use std::path::Path;

use super::{
    DEPLOYMENT_FILE, Places, bundle,
    deployment::{Deployment, Variable},
    write_config,
};
use crate::{folders, workspace::Workspace};

/// The command replaces the line with this name by one line for each variable.
const VARIABLE_PLACEHOLDER: &str = "@VARIABLE@";

/// Replaces the content of `folder`. Fails if the worker is not built.
pub(crate) fn write(workspace: &Workspace, folder: &Path) -> anyhow::Result<()> {
    folders::empty(folder)?;
    let mut deployment = Deployment::load(&workspace.path(DEPLOYMENT_FILE))?;
    deployment.variables = vec![(VARIABLE_PLACEHOLDER.to_owned(), Variable::FromEnvironment)];
    let modules = bundle::copy(workspace, &workspace.path(&deployment.main), folder)?;
    // The command replaces these names with the real folders.
    let places = Places {
        site: Path::new("site"),
        state: Path::new("state"),
    };
    write_config(&deployment, &modules, &places, folder)?;
    Ok(())
}
