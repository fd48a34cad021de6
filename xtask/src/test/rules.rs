//! Runs `npm test`, which is the layer of rules, and counts its tests. They run on the sources, and so wait
//! for no build.

use std::time::Duration;

use fs_err as fs;

use super::{node::literal_pattern, outcome::Outcome};
use crate::{children, tools::Tools, workspace::Workspace};

/// How long the command may print nothing before it counts as hung. It shares the cores with the builds.
const STALL_TIMEOUT: Duration = Duration::from_secs(1800);

/// Only tests whose name contains `filter` run. Prints the output at the end, so that it does not mix with
/// that of the builds.
pub(super) fn run(workspace: &Workspace, tools: &Tools, filter: Option<&str>) -> anyhow::Result<Outcome> {
    let reports = workspace.target().join("test-reports");
    fs::create_dir_all(&reports)?;
    let log = reports.join("rules.log");
    let output = fs::File::create(&log)?.into_file();
    let mut node = tools.node();
    node.args(["--run", "test"]).env("FORCE_COLOR", "0");
    if let Some(text) = filter {
        // After the script's files, Node would take the option for another file.
        let pattern = literal_pattern(text).replace('\\', r"\\").replace('"', r#"\""#);
        node.env("NODE_OPTIONS", format!("--test-name-pattern=\"{pattern}\""));
    }
    node.stdout(output.try_clone()?).stderr(output);
    let logged_bytes = || fs::metadata(&log).map_or(0, |metadata| metadata.len());
    let status = children::run_unless_stalled("npm test", &mut node, STALL_TIMEOUT, logged_bytes);
    let log = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    eprint!("{log}");
    Ok(Outcome::from_log(&log).with_exit_status(&log, status))
}
