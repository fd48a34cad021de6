//! Describes the machine that a benchmark ran on. Some details are available only on Linux.

use std::{fs, process::Command, thread, time::SystemTime};

use crate::{children, workspace::Workspace};

/// Returns the one-minute load average.
pub(super) fn load_average() -> String {
    let text = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split(' ').next().unwrap_or_default().to_owned()
}

/// Describes the date, processor, runtime version and load in one sentence.
pub(super) fn describe(workspace: &Workspace, load_before: &str) -> String {
    let date = chrono::DateTime::<chrono::Utc>::from(SystemTime::now()).format("%Y-%m-%d %H:%M UTC");
    let cores = thread::available_parallelism().map_or(0, usize::from);
    let information = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = information
        .lines()
        .find_map(|line| line.strip_prefix("model name")?.split_once(": "))
        .map_or("processor", |(_, model)| model);
    let runtime =
        children::output(Command::new(workspace.path("node_modules/workerd/bin/workerd")).arg("--version"));
    format!(
        "Measured {date} on {cores} cores ({model}), {}, load average {load_before} before and {} after.",
        runtime.unwrap_or_default(),
        load_average()
    )
}
