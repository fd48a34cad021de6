//! Runs the `rules` test layer with `npm test` and counts the results. These tests run directly on the
//! sources, so they do not wait for a build.

use std::time::Duration;

use fs_err as fs;

use super::{node::literal_pattern, outcome::Outcome};
use crate::{children, output, tools::Tools, workspace::Workspace};

/// How long `npm test` may produce no output before it is considered hung. It competes with the builds for
/// CPU time.
const STALL_TIMEOUT: Duration = Duration::from_secs(1800);

/// Runs `npm test`, restricted to tests whose name contains `filter` if it is set. The output is printed at
/// the end, so that it is not interleaved with build output.
pub(super) fn run(workspace: &Workspace, tools: &Tools, filter: Option<&str>) -> anyhow::Result<Outcome> {
    let reports = workspace.target().join("test-reports");
    fs::create_dir_all(&reports)?;
    let log = reports.join("rules.log");
    let output = fs::File::create(&log)?.into_file();
    let mut node = tools.node();
    node.args(["--run", "test"]).env("FORCE_COLOR", "0");
    if let Some(text) = filter {
        // Pass the option through `NODE_OPTIONS`. On the command line it would follow the script's file list,
        // and Node would treat it as another file.
        let pattern = literal_pattern(text).replace('\\', r"\\").replace('"', r#"\""#);
        node.env("NODE_OPTIONS", format!("--test-name-pattern=\"{pattern}\""));
    }
    node.stdout(output.try_clone()?).stderr(output);
    let logged_bytes = || fs::metadata(&log).map_or(0, |metadata| metadata.len());
    let status = children::run_unless_stalled("npm test", &mut node, STALL_TIMEOUT, logged_bytes);
    let log = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    output::eprint(&log);
    Ok(Outcome::from_log(&log).with_exit_status(&log, status))
}
