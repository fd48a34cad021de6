//! `cargo xtask dev`: builds and serves the worker, the client and the site, and rebuilds them when a source
//! file changes.
//!
//! It runs the same server as `conclave dev`. The header of `apps/cli/tools/serve.mjs` describes how xtask
//! communicates with the server.

mod watch;

use std::{
    io::Write as _,
    path::{self, PathBuf},
    process::{Command, Stdio},
    sync::mpsc::{self, RecvTimeoutError, Sender},
    thread,
    time::Duration,
};

use anyhow::Context as _;

use crate::{
    build::{self, Options, gateway, site},
    children,
    cli::DevArguments,
    progress,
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

/// How often to check whether the server is still running, or whether another process has finished building.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Serves until a signal stops the process. Returns `false` if the server fails, in which case the server
/// prints the reason.
///
/// # Errors
/// Fails if a tool is missing, the first build fails, or a signal kills the server.
pub(crate) fn run(workspace: &Workspace, arguments: DevArguments) -> anyhow::Result<bool> {
    if !arguments.no_build {
        progress::step("building the backend, the client and the site: a few minutes the first time");
    }
    let session = Session {
        workspace: workspace.clone(),
        tools: Tools::install(workspace)?,
        arguments,
    };
    // Start the server before building, so that a port or state folder that is already in use is reported
    // immediately.
    let mut server = children::start_with_cleanup(session.server_command()?.stdin(Stdio::piped()))?;
    let mut input = server.child().stdin.take().context("the server has no input")?;
    let (finished, builds) = mpsc::channel();
    thread::Builder::new()
        .name("build".to_owned())
        .spawn(move || session.build_and_watch(&finished))?;
    loop {
        match builds.recv_timeout(POLL_INTERVAL) {
            Ok(build) => {
                build?;
                // The write fails only if the server has exited, which the check below detects.
                let _ = input.write_all(b"\n");
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => thread::sleep(POLL_INTERVAL),
        }
        if let Some(status) = server.try_wait()? {
            anyhow::ensure!(status.code().is_some(), "the server was killed ({status})");
            return Ok(status.success());
        }
    }
}

/// One run of `cargo xtask dev`.
struct Session {
    workspace: Workspace,
    tools: Tools,
    arguments: DevArguments,
}

impl Session {
    fn server_command(&self) -> anyhow::Result<Command> {
        let arguments = &self.arguments;
        let mut node = self.tools.node();
        node.arg("apps/cli/tools/serve.mjs");
        node.args(["--port", &arguments.port.to_string()]);
        node.arg("--worker").arg(self.worker_folder());
        if !arguments.direct {
            node.arg("--gateway")
                .arg(gateway::unoptimised_path(&self.workspace));
        }
        if !arguments.fresh {
            let usual = self.workspace.target().join("state");
            node.arg("--state")
                .arg(path::absolute(arguments.state.as_ref().unwrap_or(&usual))?);
        }
        for variable in &arguments.variables {
            let (name, value) = variable
                .split_once('=')
                .context("--var must have the form NAME=VALUE")?;
            node.arg(format!(
                "--var={}={}",
                name.trim(),
                value.trim().trim_matches('"')
            ));
        }
        node.args(
            arguments
                .shards
                .map(|count| format!("--var=CONCLAVE_SHARDS={count}")),
        );
        Ok(node)
    }

    fn worker_folder(&self) -> PathBuf {
        self.workspace.target().join(self.options().worker_folder())
    }

    fn options(&self) -> Options {
        Options {
            test_build: self.arguments.test_build,
            debug: !self.arguments.release,
        }
    }

    /// Runs the first build and sends its result to `finished`. Then rebuilds whenever the sources change,
    /// and reports each successful rebuild.
    fn build_and_watch(&self, finished: &Sender<anyhow::Result<()>>) {
        let sources = [SOURCES, site::SOURCES].concat();
        if self.arguments.no_build {
            let _ = finished.send(self.wait_for_build());
            return;
        }
        let mut seen = watch::hash_sources(&self.workspace, &sources);
        let first = self.build().and_then(|()| self.build_gateway());
        if first.is_ok() {
            progress::step("watching the sources; the demo is at /demo/, and Ctrl-C stops the server");
        }
        // Sending fails only when xtask is exiting.
        let _ = finished.send(first);
        loop {
            seen = watch::wait_for_change(&self.workspace, &sources, seen);
            progress::step("the sources changed");
            match self.build() {
                Ok(()) => drop(finished.send(Ok(()))),
                Err(error) => progress::failure(&error.context("the old build is still served")),
            }
        }
    }

    fn build(&self) -> anyhow::Result<()> {
        build::parts(&self.workspace, &self.tools, &[], self.options())
    }

    fn build_gateway(&self) -> anyhow::Result<()> {
        if self.arguments.direct {
            return Ok(());
        }
        gateway::build_for_dev(&self.workspace)
    }

    /// Handles `--no-build`: waits if another process is still running the first build, then builds the
    /// gateway if it does not exist yet.
    fn wait_for_build(&self) -> anyhow::Result<()> {
        let must_wait = || anyhow::Ok(!self.worker_folder().exists() && build::is_building(&self.workspace)?);
        if must_wait()? {
            progress::step("waiting for the build of the worker");
        }
        while must_wait()? {
            thread::sleep(POLL_INTERVAL);
        }
        if gateway::unoptimised_path(&self.workspace).exists() {
            return Ok(());
        }
        self.build_gateway()
    }
}
