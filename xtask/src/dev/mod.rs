//! `cargo xtask dev`: serves the worker, client and site on workerd behind the gateway. Rebuilds on source changes and
//! restarts workerd if it crashes. Start at `run`.
//!
//! - [`deployment`]: parses wrangler.toml; [`runtime_config`]: converts it for workerd;
//! - [`bundle`]: copies the built worker;
//! - [`state`]: the objects' storage folder;
//! - [`port`]: the listening port and the gateway;
//! - [`runtime`]: supervises workerd;
//! - [`packaged`]: prepares the same setup for the npm package `conclave`;
//! - [`watch`]: detects source changes.

mod bundle;
mod deployment;
pub(crate) mod packaged;
mod port;
mod runtime;
mod runtime_config;
mod state;
mod watch;

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io::Write as _,
    path::{Path, PathBuf},
    sync::mpsc::{self, RecvTimeoutError, Sender},
    thread,
    time::Duration,
};

use anyhow::Context as _;
use fs_err as fs;

use self::{
    deployment::{Deployment, Variable},
    runtime::Runtime,
    runtime_config::{ASSETS_WORKER, Module, RuntimeConfig},
    state::State,
};
use crate::{
    children,
    cli::DevArguments,
    parts::{self, Options},
    progress, site_build,
    tools::Tools,
    workspace::Workspace,
};

/// The sources of the worker and the client.
const SOURCES: &[&str] = &[
    "Cargo.toml",
    "Cargo.lock",
    "proto",
    "crates",
    "edge",
    "web-client",
    "package-lock.json",
    "wrangler.toml",
];

/// The paths to watch for changes.
fn watched() -> Vec<&'static str> {
    [SOURCES, site_build::SOURCES].concat()
}

/// The file that describes the deployment.
const DEPLOYMENT_FILE: &str = "wrangler.toml";

/// The variable that sets the shard count of a new deployment.
const SHARDS_VARIABLE: &str = "CONCLAVE_SHARDS";

/// The variable that enables request logging.
const REQUEST_LOGGER_VARIABLE: &str = "CONCLAVE_REQUEST_LOGGER";

/// Local variables and secrets, one `NAME=VALUE` per line. `wrangler dev` reads the same file.
const LOCAL_VARIABLES_FILE: &str = ".dev.vars";

/// How often to check that the runtime is alive.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// Serves until a signal stops the process.
///
/// # Errors
/// The first build fails, the port or the state is in use, or the runtime does not start.
pub(crate) fn run(workspace: &Workspace, arguments: &DevArguments) -> anyhow::Result<()> {
    let port = port::listen(arguments.port)?;
    let state = match (&arguments.state, arguments.fresh) {
        (_, true) => State::fresh()?,
        (Some(folder), false) => State::open(folder)?,
        (None, false) => State::open(&workspace.target().join("state"))?,
    };
    if !arguments.no_build {
        progress::step("building the backend, the client and the site: about 4 minutes the first time");
    }
    let tools = Tools::ready(workspace)?;
    let options = Options {
        test_build: arguments.test_build,
        debug: arguments.debug,
    };
    let sources_seen = watch::look(workspace, &watched());
    if !arguments.no_build {
        parts::build(workspace, &tools, &[], options)?;
    }

    let setting = Setting {
        workspace: workspace.clone(),
        state,
        variables: local_variables(workspace, arguments)?,
        options,
    };
    let folder = workspace
        .target()
        .join("dev")
        .join(std::process::id().to_string());
    children::remove_at_end(&folder);
    let mut served = setting.write_config(&folder)?;

    let origin = port::origin_of(&port)?;
    // This process owns both sockets, so neither refuses connections while the runtime restarts.
    let (inner, outer) = if arguments.direct {
        (port, None)
    } else {
        (port::listen(0)?, Some(port))
    };
    let mut runtime = Runtime::new(tools.workerd()?, &folder.join(CONFIG_FILE), inner)?;
    if let Some(outer) = outer {
        port::serve(outer, runtime.origin())?;
    }
    progress::step("starting the runtime");
    runtime.start()?;
    let has_operator = setting
        .variables
        .iter()
        .any(|(name, _)| name == "CONCLAVE_OPERATOR_TOKEN");
    match runtime.wait_until_ready() {
        // Damaged storage and an interrupted restore can only be repaired while the worker runs.
        Err(error) if has_operator && error.is::<crate::call::Refused>() => {
            progress::failure(&error);
            progress::step("it keeps running, so that `cargo xtask operate` can inspect and restore it");
        }
        result => result?,
    }
    progress::step(format_args!(
        "objects keep their storage in {}",
        setting.state.folder().display()
    ));
    let mut output = std::io::stdout();
    writeln!(output, "ready {origin}")?;
    output.flush()?;

    let (changed, changes) = mpsc::channel();
    if !arguments.no_build {
        let (workspace, options) = (workspace.clone(), options);
        thread::Builder::new()
            .name("rebuild".to_owned())
            .spawn(move || rebuild_for_ever(&workspace, &tools, options, sources_seen, &changed))?;
        progress::step("watching the sources; press Ctrl-C to stop");
    }
    loop {
        match changes.recv_timeout(LOOK_EVERY) {
            Ok(()) => match setting.write_config(&folder) {
                // Site files are read on each request, so they need no restart.
                Ok(built) if built == served => {
                    progress::step("serving the new site; the worker is unchanged")
                }
                Ok(built) => {
                    served = built;
                    runtime.start()?;
                    progress::step("serving the new build");
                }
                Err(error) => progress::failure(&error.context("the old build is still served")),
            },
            Err(RecvTimeoutError::Timeout) => {}
            // No watcher is running, so only supervise the runtime.
            Err(RecvTimeoutError::Disconnected) => thread::sleep(LOOK_EVERY),
        }
        runtime.keep_alive()?;
    }
}

/// Rebuilds whenever the sources change, and signals `changed` after each successful build.
fn rebuild_for_ever(workspace: &Workspace, tools: &Tools, options: Options, seen: u64, changed: &Sender<()>) {
    let mut seen = seen;
    loop {
        seen = watch::wait_for_change(workspace, &watched(), seen);
        progress::step("the sources changed");
        match parts::build(workspace, tools, &[], options) {
            Ok(()) => {
                if changed.send(()).is_err() {
                    return;
                }
            }
            Err(error) => progress::failure(&error.context("the old build is still served")),
        }
    }
}

/// The file name of the workerd configuration.
const CONFIG_FILE: &str = "config.capnp";

/// The inputs of the workerd configuration, which is rewritten after each build.
struct Setting {
    workspace: Workspace,
    state: State,
    variables: Vec<(String, String)>,
    options: Options,
}

impl Setting {
    /// Writes the configuration to `folder` and returns its hash. The runtime must restart if the hash changes.
    fn write_config(&self, folder: &Path) -> anyhow::Result<u64> {
        let mut deployment = Deployment::load(&self.workspace.path(DEPLOYMENT_FILE))?;
        for (name, value) in &self.variables {
            deployment.set(name, Variable::Text(value.clone()));
        }
        let modules = bundle::copy(&self.workspace, &self.main(&deployment)?, folder)?;
        let site = deployment
            .assets
            .as_ref()
            .map_or_else(PathBuf::new, |assets| self.workspace.path(&assets.directory));
        let places = Places {
            site: &site,
            state: self.state.folder(),
        };
        let text = write_config(&deployment, &modules, &places, folder)?;
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        Ok(hasher.finish())
    }

    /// Returns the worker's entry point. The test build is in a separate folder.
    fn main(&self, deployment: &Deployment) -> anyhow::Result<PathBuf> {
        let main = self.workspace.path(&deployment.main);
        if !self.options.test_build {
            return Ok(main);
        }
        let name = main.file_name().context("`main` names no file")?;
        let mut folder = main
            .parent()
            .context("`main` names no file")?
            .as_os_str()
            .to_owned();
        folder.push("-test");
        Ok(Path::new(&folder).join(name))
    }
}

/// The folders that the runtime uses.
struct Places<'a> {
    /// The static files.
    site: &'a Path,
    /// The objects' storage.
    state: &'a Path,
}

/// Writes the configuration to `folder`, which contains `modules`, and returns its text.
fn write_config(
    deployment: &Deployment,
    modules: &[Module],
    places: &Places<'_>,
    folder: &Path,
) -> anyhow::Result<String> {
    fs::create_dir_all(folder)?;
    let config = RuntimeConfig {
        deployment,
        modules,
        site: places.site,
        state: places.state,
        folder,
    };
    let text = config.render();
    fs::write(folder.join("assets.js"), ASSETS_WORKER)?;
    fs::write(folder.join(CONFIG_FILE), &text)?;
    Ok(text)
}

/// Returns the overrides for wrangler.toml: first from `.dev.vars`, then from the command line. Request logging is off
/// by default here, because it would hide the output that developers need.
fn local_variables(workspace: &Workspace, arguments: &DevArguments) -> anyhow::Result<Vec<(String, String)>> {
    let mut variables = vec![(REQUEST_LOGGER_VARIABLE.to_owned(), "false".to_owned())];
    variables.extend(local_file(workspace)?);
    for line in &arguments.variables {
        variables.push(assignment(line)?);
    }
    if let Some(shards) = arguments.shards {
        variables.push((SHARDS_VARIABLE.to_owned(), shards.to_string()));
    }
    Ok(variables)
}

/// Reads `.dev.vars`, if it exists.
///
/// # Errors
/// Fails on a malformed line. The error does not quote the line, which may contain a secret.
fn local_file(workspace: &Workspace) -> anyhow::Result<Vec<(String, String)>> {
    let text = fs::read_to_string(workspace.path(LOCAL_VARIABLES_FILE)).unwrap_or_default();
    let lines = text
        .lines()
        .enumerate()
        .map(|(index, line)| (index + 1, line.trim()));
    lines
        .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
        .map(|(number, line)| {
            assignment(line).with_context(|| format!("line {number} of {LOCAL_VARIABLES_FILE}"))
        })
        .collect()
}

fn assignment(line: &str) -> anyhow::Result<(String, String)> {
    let (name, value) = line.split_once('=').context("it is not of the form NAME=VALUE")?;
    Ok((name.trim().to_owned(), value.trim().trim_matches('"').to_owned()))
}

/// Returns the variables of wrangler.toml overridden by `.dev.vars`, as in `wrangler dev`. Fails on an invalid file.
pub(crate) fn variables(workspace: &Workspace) -> anyhow::Result<Vec<(String, Variable)>> {
    let mut deployment = Deployment::load(&workspace.path(DEPLOYMENT_FILE))?;
    for (name, value) in local_file(workspace)? {
        deployment.set(&name, Variable::Text(value));
    }
    Ok(deployment.variables)
}
